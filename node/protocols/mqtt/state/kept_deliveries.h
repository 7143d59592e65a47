#pragma once
// The deliveries of a stored session that do not come from its own queue: retained messages, and
// QoS 2 messages of shared subscriptions. The session keeps each with its packet id, from before it
// is sent until PUBACK or PUBREC. Pure. Owner: the broker's thread.

#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/protocols/mqtt/state/entries.h"

namespace warren::broker::mqtt_state {

struct KeptDelivery {
  std::uint64_t sequence{0};  ///< orders the deliveries of a session
  std::uint16_t packet_id{0};
  std::uint8_t qos{0};
  bool retain{false};
  std::uint32_t subscription_id{0};  ///< 0 = none
  BlockRef record{};                 ///< holds exactly one record
};

/// The retained messages that a subscription has yet to get.
struct KeptWalk {
  std::uint64_t sequence{0};  ///< orders the walks of a session; 0 = the walk is not stored
  std::string filter{};
  std::string cursor{};  ///< of RetainedWalk
  std::uint8_t qos{0};
  bool no_local{false};
  std::uint32_t subscription_id{0};
};

/// A message in the queue of a shared subscription. A session claims it in the change that keeps
/// it, so no other member sends it if the queue delivers it again.
struct SharedMessage {
  metadata::QueueUid queue{0};
  Position position{0};
};

/// Whether this answer to QueueEndpoint::ask_settled rules out that the queue delivers an
/// acknowledged message again.
inline bool cannot_return(const Asked<bool>& settled) {
  return settled.error == QueueError::gone || (settled.error == QueueError::none && settled.value);
}

/// Reads these entries of one session, and builds the changes for SessionHandle::commit.
class KeptDeliveries {
 public:
  KeptDeliveries(Broker& broker, std::string vhost, std::string client_id)
      : broker_(broker), vhost_(std::move(vhost)), client_id_(std::move(client_id)) {}

  /// Both are in the order of their sequence.
  std::vector<KeptDelivery> deliveries() const;
  std::vector<KeptWalk> walks() const;

  void keep(Change& change, const KeptDelivery& delivery) const;
  void forget(Change& change, std::uint16_t packet_id) const;
  /// Replaces the message with the mark that SessionHandle::note_released would store.
  void release(Change& change, std::uint16_t packet_id) const;
  void keep(Change& change, const KeptWalk& walk) const;
  void forget(Change& change, const KeptWalk& walk) const;

  /// The session's own queue may deliver a message again after PUBCOMP, because a failover has lost
  /// the acknowledgement or none was sent yet. So the session keeps the places of its latest
  /// releases. They are read back without their packet ids.
  void keep_latest(Change& change, std::span<const Released> releases) const;
  std::vector<Released> latest_releases() const;

  /// Makes the change fail with `conflict` if a session has claimed the message, or if a member
  /// fences the message before the change is committed.
  void expect_unclaimed(Change& change, SharedMessage message) const;
  /// Makes the claims fail that former holders of a redelivered message have proposed. A fence
  /// expires by itself, and is left out if the state has no room for it.
  void fence(Change& change, SharedMessage message) const;
  /// Returns 0 if the message has no fence.
  std::uint64_t fence_revision(SharedMessage message) const;
  /// A claim that is never ended expires after `lifetime_s`.
  void claim(Change& change, SharedMessage message, std::uint32_t lifetime_s) const;
  bool is_claimed(SharedMessage message) const;
  enum class Claimant : std::uint8_t { this_holder, former_holder };
  /// Requires: the message has been acknowledged to its queue.
  void end_claim(SharedMessage message, Claimant claimant = Claimant::this_holder) const;

 private:
  Broker& broker_;
  const std::string vhost_, client_id_;
};

}  // namespace warren::broker::mqtt_state

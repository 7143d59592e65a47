#pragma once
// Sends the messages of a session's queues and the retained messages to the client, and takes its
// acknowledgements.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "node/clients/subscriptions.h"
#include "node/protocols/mqtt/bindings.h"
#include "node/protocols/mqtt/context.h"
#include "node/protocols/mqtt/conversion.h"
#include "node/protocols/mqtt/retained_walks.h"

namespace warren::broker {

/// Owner: MqttSubscriber. Invariant: in_flight_ never exceeds the client's receive maximum, apart
/// from the released messages of a resumed session.
class MqttDeliveries {
 public:
  using Done = std::function<void(const Result<void>&)>;
  /// The subscriptions whose messages a queue holds.
  struct Source {
    std::string queue;
    bool acknowledged{false};
    std::string shared_filter{};  ///< empty for a queue of the session
  };

  MqttDeliveries(MqttContext& context, const MqttSubscriptionTable& table);

  /// Repeat: does nothing.
  void consume(const Source& source, const Done& done, Attempt attempt = {});
  void cancel_shared(const std::string& filter, std::function<void()> done);
  /// Call after each change of the table.
  void table_changed();
  /// Repeats the PUBREL packets and the kept messages of a resumed session.
  void resume();
  /// Holds live messages back, so that retained messages can go first.
  void hold_live(bool hold);
  void send_retained(const std::string& filter, const mqtt::SubscriptionOptions& options,
                     const Done& done);

  void on_acknowledgement(mqtt::PacketType type, mqtt::Acknowledgement ack);
  /// Does the work that was not allowed inside a queue's call, and sends what has waited.
  void flush();
  void on_output_drained();
  void recheck_permissions() { subscriptions_.recheck_permissions(); }
  void close();
  std::size_t unacknowledged() const { return in_flight_.size(); }

 private:
  class Consumer;
  /// How one message is sent.
  struct Grant {
    std::uint8_t qos{0};
    bool retain{false};
    std::vector<std::uint32_t> subscription_ids{};
    std::string dotted_topic{};  ///< replaces the message's topic, unless it is empty
  };
  /// The place of a message in its queue. All fields are 0 if no queue has the message.
  struct Origin {
    metadata::QueueUid queue{0};
    Position position{0};
    std::uint64_t tag{0};  ///< 0 = there is nothing to settle
    bool of_session{false}, redelivered{false};
    std::uint16_t kept_id{0};  ///< the packet id, if the session keeps the message
  };
  struct InFlight {
    enum class Awaits : std::uint8_t { puback, pubrec, storing, pubcomp };
    std::uint16_t id;
    Awaits awaits;
    Origin origin;
    std::shared_ptr<mqtt_state::AckProof> proof{};  ///< of a released message of a stored session
  };
  /// A delivery for which the client has no room yet, or which needs a commit first.
  struct Waiting {
    enum class Needs : std::uint8_t { room, claim, commit, nothing_more };
    PinnedBlock block;
    MessageView message;
    Grant grant;
    Origin origin;
    Needs needs{Needs::room};
  };

  void deliver(const Consumer& consumer, const Delivery& delivery);
  bool grant_for(const Source& source, const mqtt::Section& message, Grant& grant) const;
  /// Requires: decoder_ has decoded the message. Returns false if the message has to wait.
  bool send(MessageView message, const mqtt::Section& section, const BlockRef* block,
            const Grant& grant, const Origin& origin);
  std::uint16_t free_packet_id(const Origin& origin);
  void release(InFlight& message);
  void settle(const Origin& origin);
  void send_waiting();
  void claim_waiting();
  void claim(Waiting& shared);
  PinnedBlock pin(const BlockRef& block) const;
  Waiting& add_waiting(const mqtt_state::KeptDelivery& delivery);
  void send_some_retained();
  std::size_t window() const;

  MqttContext& context_;
  const MqttSubscriptionTable& table_;
  Subscriptions subscriptions_;
  MqttDecoder decoder_;
  std::string properties_;  // of the packet that is being written
  bool plain_{true};        // no subscription has an option that a delivery must look up
  bool has_dotted_filters_{false};
  bool holds_live_{false};
  bool holds_for_retained_{false};
  std::uint64_t last_kept_sequence_{0};
  std::uint16_t last_counted_id_{0};
  std::vector<InFlight> in_flight_;
  std::list<Waiting> waiting_;
  std::vector<std::uint64_t> to_settle_;
  std::vector<mqtt_state::Released> released_before_;
  mqtt_state::KeptDeliveries kept_;
  MqttRetainedWalks retained_;
  std::map<std::string, std::uint16_t, std::less<>> aliases_;
};

}  // namespace warren::broker

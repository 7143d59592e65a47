#pragma once
// Why a publisher waits, for the client itself and for operators.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/clock.h"

namespace warren::broker {

class Client;

enum class WaitReason : std::uint8_t {
  none,
  alarm,         ///< a memory or disc alarm
  held_queue,    ///< a queue of the message is held
  rate_quota,    ///< a limit of the publish rate of the user or the virtual host
  in_flight,     ///< the node has too much on its way to discs and other nodes
  queue_behind,  ///< a queue of the client has no leader, or its copies are behind
  node_behind,   ///< the node of a queue has not answered enough of the client's messages
  fair_share,    ///< the client has used its share of the way to the discs
  turn,          ///< the current turn of the event loop has used its budget
  body_memory,   ///< a body waits for memory
};

struct PublisherWait {
  WaitReason reason{WaitReason::none};
  std::uint64_t subject{0};  ///< the queue of `queue_behind`, or the member of `node_behind`
};

/// Remembers why a publisher has waited in the last seconds. A wait for a rate quota is short and
/// repeats, so an operator's question often arrives between two waits.
/// Owner: the client's FlowState.
class RecentWait {
 public:
  static constexpr Millis kRememberedMs = 3'000;

  /// Ends the current wait, and begins `next` unless its reason is `none`.
  void record(PublisherWait next, Millis now);
  /// The last wait that has ended and is worth a report. Its reason is `none` if there is none.
  PublisherWait get(Millis now) const {
    return now < reported_until_ ? reported_ : PublisherWait{};
  }

 private:
  PublisherWait current_, reported_;
  Millis recorded_at_{0}, reported_until_{0};
  Millis pressure_{0};  ///< grows while the publisher waits, and shrinks while it does not
};

/// The name of the reason in listings and metrics.
std::string_view name_of(WaitReason reason);
/// Returns `none` if the client does not wait at this moment.
WaitReason wait_reason_of(const Client& client);
/// Adds the queue or the member for which the client waits at this moment.
PublisherWait wait_with_subject(const Client& client, WaitReason reason);
/// Returns the wait in which the client is, or else its recent one.
PublisherWait reported_wait_of(const Client& client);
/// Says why the client waits. The result is empty for the reason `none`.
std::string wait_text(const Client& client, PublisherWait wait);

}  // namespace warren::broker

#pragma once
// During a memory alarm, lets one publisher at a time finish its message. Publishers are blocked
// during the alarm, but a partly received message can leave memory only when it is complete. If
// such parts are what sustains the alarm, one client at a time may send the rest of one message.

#include <cstdint>
#include <map>

namespace warren::broker {

/// The received parts of a client's incomplete messages.
struct PartialMessages {
  std::uint64_t messages{0};
  std::uint64_t bytes{0};
  std::uint64_t least_left{0};  ///< bytes missing from the most complete message
};

/// Invariant: the bytes admitted in turns that may still be in memory never exceed one message of
/// the maximum size.
/// Owner: the broker's thread.
class PartialMessageGate {
 public:
  /// Call periodically with the memory in excess of the limit, or 0. Grants a turn if that would
  /// help. `most` is the maximum message size.
  void look(std::uint64_t excess, std::uint64_t most);
  /// Whether the client may continue sending. `received` is the total of bytes received from it.
  bool may_send(std::uint64_t session, const PartialMessages& half, std::uint64_t received);
  /// Records a client that has a partial message here and is not sending.
  void note(std::uint64_t session, const PartialMessages& half) {
    clients_[session].here = half.bytes;
  }
  /// Ends the turn of a client that did not use it, so that others go first.
  void pass_over(std::uint64_t session);
  /// Forgets a client that has completed its messages or disconnected.
  void forget(std::uint64_t session);

 private:
  struct Client {
    std::uint64_t here{0};
    std::uint64_t left{0};  ///< bytes missing from its most complete message
    std::uint64_t received{0};
    std::uint32_t passed_over{0};
    bool waits{false};
  };
  std::map<std::uint64_t, Client> clients_;  ///< by session, while memory is short
  std::uint64_t turn_{0};                    ///< the session that has the turn; 0 = none
  std::uint64_t excess_{0}, most_{0};
  std::uint64_t unfreed_{0};  ///< bytes admitted in turns, minus the memory freed since
};

}  // namespace warren::broker

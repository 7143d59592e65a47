#pragma once
// Clients that are in the middle of a message while this node's memory is short. They wait, as all
// publishers do. But what has come of a message can leave memory only when the message is whole:
// when such parts are what keeps the alarm up, one client at a time sends the rest of one.

#include <cstdint>
#include <map>

namespace warren::broker {

/// What has come of a client's messages that are not whole.
struct PartialMessages {
  std::uint64_t messages{0};
  std::uint64_t bytes{0};
  std::uint64_t least_left{0};  ///< of the one that lacks least
};

/// Invariant: no more came in turns, and may still be in memory, than one largest message.
/// Owner: the broker's thread.
class BodyTurns {
 public:
  /// Now and then: this node uses so much more memory than it may; 0 = it does not. Gives a turn
  /// where that helps. `most`: bytes of the largest message that there may be.
  void look(std::uint64_t excess, std::uint64_t most);
  /// Whether the client may send on. `received`: all bytes that ever came from it.
  bool may_send(std::uint64_t session, const PartialMessages& half, std::uint64_t received);
  /// It has a part of a message here, and sends nothing.
  void note(std::uint64_t session, const PartialMessages& half) {
    clients_[session].here = half.bytes;
  }
  /// It had the turn and did not use it: others come first.
  void pass_over(std::uint64_t session);
  /// All its messages are whole, or it has gone.
  void forget(std::uint64_t session);

 private:
  struct Client {
    std::uint64_t here{0};
    std::uint64_t left{0};  ///< of the message that lacks least
    std::uint64_t received{0};
    std::uint32_t passed_over{0};
    bool waits{false};
  };
  std::map<std::uint64_t, Client> clients_;  ///< by session, while memory is short
  std::uint64_t turn_{0};                    ///< a session; 0 = nobody's
  std::uint64_t excess_{0}, most_{0};
  std::uint64_t unfreed_{0};  ///< came in turns; less what memory has shrunk by since
};

}  // namespace warren::broker

#pragma once
// The open transactions of a session. A transaction keeps its SEND, ACK and NACK frames, which the
// session handles after COMMIT, the SEND frames first. Pure.

#include <cstddef>
#include <list>
#include <map>
#include <optional>
#include <string>

#include "node/broker/memory/transaction_room.h"
#include "node/protocols/stomp/refusal.h"
#include "node/wire/stomp/frame.h"

namespace warren::stomp {

/// Each function takes the frame of its command, and returns the reason if it is refused.
class Transactions {
 public:
  static constexpr std::size_t kOpenMax = 128;
  /// The limit for the frames of all open transactions together. One frame may be larger.
  static constexpr std::size_t kBytesMax = 32 << 20;

  explicit Transactions(broker::Client& client) : charge_(client) {}

  std::optional<Refusal> begin(const Frame& frame);
  std::optional<Refusal> keep(const Frame& frame);
  /// For COMMIT and ABORT. Removes the transaction, and appends its frames to `frames`.
  std::optional<Refusal> end(const Frame& frame, std::list<Frame>& frames);
  void clear();

  bool any() const { return !open_.empty(); }
  /// The number of kept frames that are, or are not, SEND frames.
  std::size_t count(bool sends) const;
  /// The size of the transaction that has ended last.
  std::size_t ended_bytes() const { return ended_bytes_; }

 private:
  struct Open {
    std::list<Frame> frames;
    std::size_t bytes{0}, sends{0};
  };

  std::map<std::string, Open> open_;
  broker::TransactionCharge charge_;
  std::size_t ended_bytes_{0};
};

}  // namespace warren::stomp

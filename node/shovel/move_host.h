#pragma once
// The interface by which an engine moves messages within its cluster by atomic commits. Pure.

#include <cstdint>
#include <optional>
#include <string>

#include "node/shovel/uri.h"

namespace warren::shovel {

/// The way of an engine's messages.
struct Move {
  /// The commit of an exchange link ends while its messages may still wait for some queues.
  enum class By : std::uint8_t { shovel, queue_link, exchange_link } by{By::shovel};
  std::string source;                   ///< a queue
  std::optional<std::string> target{};  ///< empty if an exchange chooses the queues
};

enum class MoveOutcome : std::uint8_t {
  moved,
  refused,     ///< the same deliveries may be tried again
  unknown,     ///< the same, but they are not held any more if they were moved
  not_held,    ///< a delivery is not the engine's any more
  not_atomic,  ///< nothing was moved, because a message needs a confirm
};

class MoveHost {
 public:
  /// Returns false unless atomic commits can make this move.
  virtual bool begin(const Move& move, const Uri& from, const Uri& to) = 0;
  /// Makes the destination's next tx.commit acknowledge the source's deliveries in [first, last].
  /// That commit is answered with commit-ok in any case, and outcome() then has its result.
  virtual void attach_deliveries(std::uint64_t first, std::uint64_t last) = 0;
  virtual MoveOutcome outcome() const = 0;

 protected:
  ~MoveHost() = default;
};

}  // namespace warren::shovel

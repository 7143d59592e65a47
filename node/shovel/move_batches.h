#pragma once
// The deliveries of an engine that wait for an atomic commit, and the size of the next one. Pure.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "base/clock.h"
#include "node/shovel/content_reader.h"

namespace warren::shovel {

/// A refused batch is halved, because the destination may have room for a part of it. A single
/// message that is refused is repeated after a pause, so the order is kept. Owner: the engine.
class MoveBatches {
 public:
  void add(const Incoming& message, Millis now);
  /// Begins the commit of the first messages, and returns their number, which may be 0.
  std::size_t begin(std::uint64_t most, Millis now);
  /// The views are valid until the commit ends.
  Incoming at(std::size_t index) const;
  /// Ends the commit, and forgets its messages. Returns their number.
  std::size_t on_moved(Millis now);
  /// Ends the commit, and keeps its messages. Returns true if a pause follows.
  bool on_refused(Millis now);
  /// Call before on_refused() if the commit may have succeeded.
  void note_doubt() { in_doubt_ = std::max(in_doubt_, committing_); }
  /// The number of the first messages that a refused commit may have moved.
  std::size_t in_doubt() const { return in_doubt_; }
  std::size_t committing() const { return committing_; }

  std::size_t size() const { return waiting_.size(); }
  /// Whether the source must not be read.
  bool is_full() const { return bytes_ >= kBytesMax; }
  /// For how long messages have waited while no commit was under way.
  Millis idle_for(Millis now) const {
    return waiting_.empty() || committing_ != 0 ? 0 : now - idle_since_;
  }

 private:
  static constexpr std::size_t kBytesMax = 1 << 20;
  static constexpr std::size_t kBatchMax = 512;

  struct Message {
    std::uint64_t tag;
    std::string exchange, routing_key, properties, small_body;
    BlockRef keep;
    std::string_view large_body;  // in `keep`
    bool redelivered;

    std::size_t bytes() const {
      return sizeof *this + properties.size() + small_body.size() + large_body.size();
    }
  };

  std::deque<Message> waiting_;
  std::size_t bytes_{0}, committing_{0}, in_doubt_{0}, limit_{kBatchMax};
  Millis idle_since_{0}, paused_until_{0};
};

}  // namespace warren::shovel

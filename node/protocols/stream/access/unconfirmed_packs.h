#pragma once
// The messages of one publisher reference that a stream has not stored yet. A refused pack is kept
// and sent again, because the stream would drop it as a duplicate once a later one is stored.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "node/message/message.h"

namespace warren::stream_protocol {

/// Owner: a stream handle. Invariant: packs are sent and confirmed in the order of add().
class UnconfirmedPacks {
 public:
  using Stored = std::function<void(bool)>;
  /// Sends a pack to the stream. Each call is followed later by one call of answered().
  using Send = std::function<void(BlockRef)>;

  explicit UnconfirmedPacks(Send send) : send_(std::move(send)) {}

  /// The publishing id that the stream must have before it stores the next pack.
  std::optional<std::uint64_t> highest_id() const { return highest_id_; }
  void add(BlockRef pack, std::uint64_t last_id, Stored stored, Millis arrived_ms = 0);
  /// Takes the answer for the oldest pack in flight. Returns its callback if it is stored.
  Stored answered(bool stored);
  /// Whether a pack was refused, and all others have been answered.
  bool awaits_resend() const { return refused_ && in_flight_ == 0; }
  /// The same, but only until take_news_of_refusal() has reported that refusal.
  bool is_newly_refused() const { return awaits_resend() && !is_reported_; }
  /// The time at which the oldest pack reached this node. Requires: !empty().
  Millis waiting_since() const { return packs_.front().arrived_ms; }
  /// Sends the first refused pack again. Returns true for the first attempt after a refusal.
  /// `fence` is the newest fence of the reference, which is older than all packs and so stops none.
  bool resend(std::uint64_t fence);
  /// Returns true once for each refusal that follows a stored pack, or is the first.
  bool take_news_of_refusal() { return !std::exchange(is_reported_, true); }

  bool empty() const { return packs_.empty(); }
  /// The size of all packs from a refusal until all have been sent again, and otherwise 0.
  std::size_t held_bytes() const { return refused_ || window_ != kUnlimited ? bytes_ : 0; }

 private:
  static constexpr std::size_t kUnlimited = SIZE_MAX;
  /// A backlog is sent in portions of this many packs, so that it does not hold the event loop.
  static constexpr std::size_t kBacklogWindow = 128;

  struct Pack {
    BlockRef record;
    Stored stored;
    Millis arrived_ms{0};
  };

  void send_more();
  void replace(BlockRef& record, BlockRef by);

  const Send send_;
  std::deque<Pack> packs_;
  std::optional<std::uint64_t> highest_id_;
  std::uint64_t passed_fence_{0};
  std::size_t bytes_{0};
  std::size_t in_flight_{0};
  std::size_t window_{kUnlimited};  ///< the most packs that may be in flight
  bool refused_{false};             ///< the first pack was refused, and waits for resend()
  bool is_reported_{false};
};

}  // namespace warren::stream_protocol

#pragma once
// A lane moves the messages of one queue in one direction. This base takes them from their broker.
// Pure.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "node/migration/core/part.h"
#include "node/migration/core/reply_gate.h"
#include "node/migration/queues/duplicate_bound.h"
#include "node/migration/queues/lane_channel.h"
#include "node/migration/queues/lane_links.h"
#include "node/migration/queues/repeat_detector.h"

namespace warren::migration {

/// The state of a queue that outlives its lanes.
struct Tally {
  explicit Tally(ByteBudget& budget) : repeats(budget) {}

  Counts counts;  ///< of this leader, without the duplicates
  std::uint64_t moved_by_others{0};
  DuplicateBound bound;
  RepeatDetector repeats;
  std::uint64_t source{0};            ///< names this node's loads in the queue's log
  bool has_short_expirations{false};  ///< a message had a short time to live of its own

  Counts total() const {
    return {0, counts.moved + moved_by_others, counts.returned, bound.duplicates()};
  }
  void note_fault(Side side) {
    bound.note_fault(side);
    repeats.note_fault();
  }
};

struct LaneOptions {
  ObjectName queue;
  Side from{Side::old};
  std::uint16_t prefetch{kPrefetchMax};
  /// Takes messages with basic.get, because a consumer would lock out an exclusive one, or delete
  /// the queue at its end.
  bool polls{false};
  /// The lane ends at once unless the old broker's queue has a consumer.
  bool needs_old_consumer{false};
  /// The lane takes at most this many messages in all. Requires: it is at least `prefetch`.
  std::uint64_t quota{UINT64_MAX};
};

/// Invariant: a message is acknowledged only after the other broker has confirmed it.
class Lane {
 public:
  virtual ~Lane() = default;
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;

  void tick();
  /// Takes no further messages, and ends when those that it holds have moved.
  void stop() {
    stops_ = true;
    is_resting_ = false;
  }
  /// The lane holds nothing, and its broker has seen all its acknowledgements. It needs few ticks.
  bool is_resting() const { return is_resting_; }
  bool has_ended() const { return step_ == Step::ended && !awaits_answer(); }

  bool is_taking() const { return step_ == Step::taking; }
  bool is_opening() const { return step_ < Step::taking; }
  bool polls() const { return options_.polls; }
  Side from() const { return options_.from; }
  /// The lane's share in the consumer count on that side; nothing while it changes.
  std::optional<std::uint32_t> consumers_on(Side side) const;
  /// The messages that it has taken and not acknowledged.
  std::uint64_t held() const { return taken_ - acknowledged_; }
  bool has_moved_any() const { return acknowledged_ != 0; }
  Millis age_ms() const { return context_.env.steady_ms() - began_at_; }
  Millis idle_ms() const { return context_.env.steady_ms() - active_at_; }
  /// The reason why it waits or has failed.
  const std::string& error() const { return error_; }
  /// Another attempt would fail on the same message.
  bool is_hopeless() const { return hopeless_; }
  /// The lane has given its messages back, because they kept other lanes from reading.
  bool is_evicted() const { return is_evicted_; }
  bool has_lost_link() const;

 protected:
  /// Requires: `links` has room for the lane.
  Lane(Context& context, LaneLinks& links, LaneOptions options, Tally& tally);

  /// The channels are open, and no earlier connection consumes on the old broker. Call
  /// begin_taking() next.
  virtual void on_locked() = 0;
  virtual void on_message(const shovel::Incoming& message) = 0;
  virtual void on_confirm(std::uint64_t /*number*/, bool /*multiple*/, bool /*accepted*/) {}
  /// Sends whatever is due. Called after each input and on each tick.
  virtual void advance() = 0;
  virtual std::size_t held_bytes() const = 0;
  virtual bool awaits_answer() const { return false; }

  void begin_taking();
  /// Acknowledges `count` messages: the one with `tag`, or with `multiple` all up to it.
  void acknowledge(std::uint64_t tag, std::uint32_t count, bool multiple);
  /// Closes the channels, which returns the held messages to their queue.
  void fail(std::string why, bool hopeless = false);
  bool is_running() const { return step_ < Step::closing; }
  bool is_stopping() const { return stops_; }
  /// Advances the lane, and sends its output.
  void work();

  Context& context_;
  const LaneOptions options_;
  Tally& tally_;
  std::unique_ptr<LaneChannel> old_;
  std::string error_;

 private:
  enum class Step : std::uint8_t {
    connecting,
    preparing,
    subscribing,
    taking,
    cancelling,
    draining,
    closing,
    ended
  };

  LaneChannel& origin() const { return here_ ? *here_ : *old_; }
  LaneChannel::Events events();
  void poll();
  void check_channels();
  void come_to_rest();
  void wind_down();
  void close();

  const std::shared_ptr<SharedLink> lock_;
  std::unique_ptr<LaneChannel> here_;  ///< only if the messages come from this cluster
  Step step_{Step::connecting};
  bool stops_{false}, hopeless_{false}, is_evicted_{false}, is_resting_{false};
  bool asking_{false};  ///< a basic.get has no answer yet
  Millis get_at_{0};
  std::uint64_t taken_{0}, acknowledged_{0};
  std::uint64_t settled_{0};  ///< the acknowledgements that the broker is known to have read
  const Millis began_at_;
  Millis active_at_;
  ReplyGate gate_{context_, options_.from, options_.queue.vhost,
                  [this](const shovel::Incoming& message) { on_message(message); }};
};

}  // namespace warren::migration

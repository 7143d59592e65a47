#pragma once
// Decides in which direction the messages of one queue move, and runs its lane. Pure.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "node/migration/queues/lane.h"

namespace warren::migration {

/// The answer of one broker to a passive declaration.
struct Sample {
  Millis asked_at{0};  ///< 0 = none yet
  bool exists{false};
  std::uint32_t ready{0}, consumers{0};
  std::string error{};  ///< set if the broker could not tell
};

class QueueMove {
 public:
  QueueMove(Context& context, ObjectName name) : context_(context), name_(std::move(name)) {}

  void observe(Side side, Sample sample);
  /// The side from which messages should move now.
  std::optional<Side> wanted_origin() const;
  bool wants_lane() const;
  /// Whether messages would expire unless a lane already waits for them.
  bool needs_standing_lane() const;
  void allow_standing_lane(bool allowed) { may_stand_ = allowed; }
  bool has_standing_lane() const { return may_stand_ && needs_standing_lane(); }
  /// The share of the budget of lanes that a lane of this queue takes.
  std::size_t lane_weight() const;
  /// Requires: wants_lane().
  void open_lane();
  /// Returns false when the lane has ended. With `contested`, other queues wait for a lane.
  bool tick_lane(bool contested);
  bool has_lane() const { return lane_ != nullptr; }
  void retry();
  void report(Report& report) const;

  /// Its consumers do not include the lane.
  const Sample& sample(Side side) const { return side == Side::old ? old_ : here_; }
  bool has_had_consumers() const { return has_had_consumers_; }

  Tally tally;

 private:
  const metadata::QueueDef* definition() const;
  const OldQueue* statistics() const;
  std::uint64_t average_bytes() const;
  Side emptied_side() const;
  bool is_polled_on_old() const;
  bool doubts_old_consumers() const;
  bool is_full(Side side) const;
  bool waits_for_alarm() const;
  bool is_auto_delete() const;
  QueueLimits limits_on(Side side) const;
  std::optional<StricterLimit> limit_of_target(Side from) const;
  bool fits_target(Side from) const;
  std::string reason_to_wait() const;
  void note_health(Side side, const Sample& next);
  void look_for_stale_lane();
  void note_old_use();
  void end_lane();
  std::string_view state() const;
  std::string obstacle(std::uint64_t left) const;

  Context& context_;
  const ObjectName name_;
  Sample old_, here_;
  broker::QueueSettings settings_;
  std::unique_ptr<Lane> lane_;
  std::optional<StricterLimit> lane_limit_;  ///< from which the lane has its quota
  bool may_stand_{false};
  bool has_logged_wait_{false};
  Millis lane_changed_at_{0};  ///< when the lane's consumer last came or went
  std::optional<std::uint32_t> lane_consumers_{0};
  Millis consumed_on_old_at_{0}, polled_on_old_at_{0};
  std::optional<std::uint64_t> old_gets_;
  unsigned polls_seen_{0};  ///< rises of `old_gets_` without a long pause
  bool has_had_consumers_{false};
  bool is_wary_{false};  ///< a message could not move, so the next lane takes no others with it
  /// A lane that has failed, or that of another leader, may hold messages that no sample counts.
  bool has_stale_lane_{false};
  std::size_t stopped_nodes_{0};  ///< of the old broker
  Millis retry_at_{0};
  Millis doubt_until_{0};
  Millis old_settled_at_{0};     ///< no lane opens on an earlier count
  unsigned fruitless_lanes_{0};  ///< in a row, that took messages and moved none
  std::string error_;
};

}  // namespace warren::migration

#pragma once
// Opens and ends the lanes of one queue, and reports its state. Pure.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "node/migration/queues/lane.h"
#include "node/migration/queues/queue_use.h"

namespace warren::migration {

class QueueMove {
 public:
  QueueMove(Context& context, ObjectName name, std::shared_ptr<LaneLinks> links);

  void observe(Side side, Sample sample);
  const QueueUse& use() const { return use_; }
  /// Null while the queue has no lane.
  const Lane* lane() const { return lane_.get(); }

  /// Lets the queue have a standing lane if it needs one and channels are free. `has_room` tells
  /// whether the migration as a whole may have a further one.
  void review_standing(bool has_room);
  bool wants_lane() const;
  /// Requires: wants_lane().
  bool has_free_channel() const;
  /// The share of the budget of backlogs that the messages on this side take. It is 0 if they are
  /// few.
  std::size_t backlog_weight(Side from) const;
  /// Requires: wants_lane() and has_free_channel().
  void open_lane();
  /// The reasons for which other queues wait for a lane.
  struct Shortage {
    bool of_channels{false}, of_budget{false};
  };
  /// Stops the lane if it is not needed, or has had its turn.
  void steer_lane(Shortage shortage);
  void tick_lane();
  bool needs_every_tick() const {
    return !lane_->is_resting() || (lane_->polls() && is_short_lived(lane_->from()));
  }
  void retry();
  void report(Report& report) const;

  Tally tally;

 private:
  const Sample& sample(Side side) const { return use_.sample(side); }
  bool fits_target(Side from) const;
  bool has_target() const;
  bool is_short_lived(Side from) const;
  bool needs_standing_lane() const;
  bool must_poll(Side from) const;
  std::string reason_to_wait() const;
  void note_health(Side side, const Sample& next);
  void look_for_stale_lane();
  void end_lane();
  std::string_view state() const;
  std::string obstacle(std::uint64_t left) const;

  Context& context_;
  const std::shared_ptr<LaneLinks> links_;
  QueueUse use_;
  std::unique_ptr<Lane> lane_;
  metadata::QueueUid lane_uid_{0};           ///< of the queue for which the lane was opened
  std::optional<StricterLimit> lane_limit_;  ///< from which the lane has its quota
  bool may_stand_{false};
  bool has_logged_wait_{false};
  Millis lane_changed_at_{0};  ///< when the lane's consumer last came or went
  std::optional<std::uint32_t> lane_consumers_{0};
  bool is_wary_{false};  ///< a message could not move, so the next lane takes no others with it
  /// A lane that has failed, or that of another leader, may hold messages that no sample counts.
  bool has_stale_lane_{false};
  std::size_t stopped_nodes_{0};  ///< of the old broker
  Millis retry_at_{0};
  Millis old_settled_at_{0};     ///< no lane opens on an earlier count
  unsigned fruitless_lanes_{0};  ///< in a row, that took messages and moved none
  std::string error_;
};

}  // namespace warren::migration

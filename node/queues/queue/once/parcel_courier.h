#pragma once
// Sends the parcels of a queue's decided commits to their targets, until each target has its part.
// Pure. Owned by the queue's CommitOutbox.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "node/queues/queue/queue_state.h"

namespace warren::broker {

/// A commit is named by the position of its last parcel. Its parcels go to each target one after
/// the other. A target that refuses one gets a *lane* of its own, so that it delays no other.
class ParcelCourier {
 public:
  struct Parcel {
    Position position{0};
    TransferId transfer{};
  };
  struct Arrival {
    Position commit{0};
    std::vector<Position> returned{};  ///< the origins of the messages whose target is deleted
  };
  struct Progress {
    std::vector<Arrival> arrived;   ///< every target has its part, or is deleted
    std::vector<Position> delayed;  ///< a target is unavailable
  };

  explicit ParcelCourier(QueueState& state);
  ~ParcelCourier();
  ParcelCourier(const ParcelCourier&) = delete;
  ParcelCourier& operator=(const ParcelCourier&) = delete;

  /// The parcels leave when the log is durable up to `decided_at`.
  void add(std::vector<Parcel> parcels, LogIndex decided_at);
  /// Takes the targets' answers, and prepares the next batches.
  Progress pump();
  /// Publishes prepared batches. A target may be this queue itself, so the queue must be in no
  /// other call. With `all`, the budget of the turn does not apply.
  void flush(bool all);
  /// The next leader sends the parcels, so this node does not repeat those in flight.
  void withdraw();
  /// The steady time of the next retry, or kNeverDue.
  Millis next_due() const;
  /// The queue is about to be deleted without a remainder. New commits are not sent for some time,
  /// so that each of them ends with the queue as a whole. Requires: no commit is decided.
  void expect_deletion();
  bool expects_deletion() const;
  bool was_refused(Position name) const { return commits_.at(name).lanes.size() > 1; }
  /// The number of commits that a target has refused.
  std::size_t waiting() const { return with_lanes_; }

 private:
  static constexpr metadata::QueueUid kMainLane = 0;

  struct Lane {
    std::size_t next{0};  ///< of the parcels
    std::size_t unanswered{0};
    Millis refused_since{0};
    bool is_paused{false};
    bool has_seen_target{false};
    bool is_deleted{false};
  };
  struct Commit {
    std::vector<Parcel> parcels;
    LogIndex decided_at{0};
    std::map<metadata::QueueUid, Lane> lanes;  ///< by target; the main lane serves all others
    std::vector<Position> returned{};
  };
  /// One batch for one target.
  struct Shipment {
    Position commit;
    metadata::QueueUid lane, target;
    std::size_t parcel;
    PublishBatchRef batch;
    std::vector<RecordRef> records;
    bool has_seen_target{false};
  };
  class Receipt;

  void take_answer(const Shipment& shipment, Progress& progress);
  void resume_paused(Progress& progress);
  /// Returns true if the lane is still paused.
  bool review_pause(metadata::QueueUid target, Lane& lane);
  /// Whether a target of a paused lane is available again.
  bool has_target_returned() const;
  /// Returns false if a parcel has to be read first.
  bool advance(Position name, Commit& commit, Progress& progress);
  bool prepare(Position name, Commit& commit, metadata::QueueUid lane_target, Lane& lane);

  QueueState& state_;
  std::map<Position, Commit> commits_;
  std::set<Position> due_, paused_;
  std::set<metadata::QueueUid> unavailable_;     ///< targets of paused lanes
  std::map<std::uint64_t, Shipment> shipments_;  ///< by number; from `first_unsent_` on unpublished
  std::uint64_t last_shipment_{0}, first_unsent_{1};
  std::vector<std::uint64_t> answered_;
  std::size_t with_lanes_{0};
  Millis retry_at_{0};
  Millis deleted_by_{0};  ///< steady; 0 = no deletion is expected
  Cursor cursor_;
};

}  // namespace warren::broker

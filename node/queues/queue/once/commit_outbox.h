#pragma once
// The commits that a queue has logged and not finished. It is the place of their parcels. Owned by
// UnreadyMessages.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "node/queues/queue/once/parcel_courier.h"
#include "node/queues/queue/unready/message_state.h"

namespace warren::broker {

/// Holds the deliveries that unfinished commits settle. No session has this holder.
inline constexpr HolderId kCommitHolder = ~HolderId{0} - 2;

/// A commit is *staged* until its last parcel is logged, and *decided* from then on.
/// Invariant: the settled deliveries of a parcel stay with kCommitHolder for as long as it exists.
class CommitOutbox {
 public:
  static constexpr MessageState kState = MessageState::forwarding;

  struct Parcel {
    std::uint64_t commit{0};  ///< 0 = a former leader has removed it, but not its deliveries
    std::uint32_t bytes{0};
    TransferId transfer{};
    std::vector<CommitSettlement> settlements{};
    bool is_by_operator{false};
  };

  explicit CommitOutbox(QueueState& state) : state_(state) {}

  /// Whether the next piece of the commit must have this index.
  bool expects(std::uint64_t commit, std::uint32_t piece) const;
  /// Whether so many commits wait for unavailable targets that no further one is taken.
  bool is_full() const;
  /// The parcel has been appended as the record `index`.
  void add(Position p, Parcel parcel, bool decides, LogIndex index);
  /// Gives a staged commit up. Its deliveries return to the queue.
  void drop(std::uint64_t commit);
  /// Makes the batch wait until the targets have the commit. Returns false unless it is decided.
  bool await(std::uint64_t commit, PublishBatch& batch);

  // ---- a take-over, in ascending order of positions
  void inherit_delivery(Position p, const codec::Returns& mark);
  void inherit_parcel(Position p, const codec::Returns& mark);
  void end_take_over();

  void pump();
  /// See ParcelCourier::flush.
  void flush() {
    if (open_) [[unlikely]]
      flush_open();
  }
  /// A steady time, or kNeverDue.
  Millis next_due() const;
  /// The queue is deleted, or has another leader. Answers the waiting batches.
  void close(QueueError why);
  /// See ParcelCourier::expect_deletion.
  void expect_deletion() { open().courier.expect_deletion(); }

  std::uint64_t decided_count() const { return open_ ? open_->decided : 0; }
  /// The number of decided commits whose last parcels are below `end`. Those that a target has
  /// refused count only `with_refused`.
  std::uint64_t decided_below(Position end, bool with_refused) const;
  std::uint64_t count() const { return open_ ? open_->parcels.size() : 0; }
  std::uint64_t bytes() const { return open_ ? open_->bytes : 0; }
  std::uint64_t waiting_commits() const { return open_ ? open_->courier.waiting() : 0; }
  template <class F>
  void each_in(Range range, const F& f) const {
    if (!open_) return;
    for (auto at = open_->parcels.lower_bound(range.first);
         at != open_->parcels.end() && at->first < range.end; ++at)
      if (at->second.commit != 0) f({{at->first, at->first + 1}, kState});
  }
  void add_to(Tally& logged, Tally& /*persistent*/) const { logged.add(count(), bytes()); }
  std::size_t memory_bytes() const;
  void shrink();
  void dispose(Remains& remains);

 private:
  enum class Stage : std::uint8_t { staged, decided, arrived, dropped };
  struct Commit {
    Stage stage{Stage::staged};
    std::vector<Position> parcels{};
    std::size_t removed{0};  ///< of them
    std::vector<PublishBatchRef> waiting{};
    bool has_returned{false};  ///< some deliveries, because the target of their messages is deleted
  };
  struct Open {
    explicit Open(QueueState& state) : courier(state) {}
    ParcelCourier courier;
    std::map<Position, Parcel> parcels;
    std::map<std::uint64_t, Commit> commits;
    std::map<std::uint64_t, Millis> staged;  ///< the steady time at which each is given up
    std::deque<std::uint64_t> ending;        ///< commits that have arrived or were dropped
    std::vector<PublishBatchRef> answers;    ///< flush() gives them
    std::uint64_t bytes{0};
    std::uint64_t decided{0};
  };

  Open& open();
  void flush_open();
  void end(std::uint64_t id, Stage stage);
  void return_deliveries(Commit& commit, std::vector<Position> origins);
  void answer(Commit& commit, bool has_arrived);
  void remove_ended();
  void settle(const Parcel& parcel, bool takes_effect);

  QueueState& state_;
  std::unique_ptr<Open> open_;  ///< null: the queue has had no commit lately
};

}  // namespace warren::broker

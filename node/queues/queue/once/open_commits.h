#pragma once
// The commits that a queue has logged and not finished. It is the place of their parcels. Owned by
// UnreadyMessages.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "node/queues/queue/once/outbox.h"
#include "node/queues/queue/queue_state.h"
#include "node/queues/queue/unready/message_state.h"

namespace warren::broker {

/// Holds the deliveries that unfinished commits settle. No session has this holder.
inline constexpr HolderId kCommitHolder = ~HolderId{0} - 2;

/// A commit is *staged* until its last parcel is logged, and *decided* from then on.
/// Invariant: the settled deliveries of a parcel stay with kCommitHolder for as long as it exists.
class OpenCommits {
 public:
  static constexpr MessageState kState = MessageState::forwarding;

  struct Parcel {
    std::uint64_t commit{0};  ///< 0 = a former leader has removed it, but not its deliveries
    std::uint32_t bytes{0};
    TransferId transfer{};
    std::vector<CommitSettlement> settlements{};
    bool is_by_operator{false};
  };

  explicit OpenCommits(QueueState& state) : state_(state) {}

  /// Whether the next piece of the commit must have this index.
  bool expects(std::uint64_t commit, std::uint32_t piece) const;
  /// Whether so many commits wait for unavailable targets that no further one is taken.
  bool is_full() const;
  /// Whether the batch is a piece of a commit whose parts wait for room, and that must wait itself
  /// because too many do.
  bool lacks_room_for(const PublishBatch& batch) const;
  /// The parcel has been appended as the record `index`. It begins `block`, unless that is null.
  void add(Position p, Parcel parcel, bool decides, LogIndex index, BlockRef block = {});
  /// Gives a staged commit up. Its deliveries return to the queue.
  void drop(std::uint64_t commit);
  /// Makes the batch wait until the targets have the commit. Returns false unless it is decided.
  bool await(std::uint64_t commit, PublishBatch& batch);

  // ---- a take-over, in ascending order of positions
  void inherit_delivery(Position p, const codec::Returns& mark);
  void inherit_parcel(Position p, const codec::Returns& mark);
  void end_take_over();

  /// Ends the commits that have arrived, and the waits whose time is up.
  void pump();
  /// Sends parcels, and gives the answers. A target may be this queue itself, so the queue must be
  /// in no other call.
  void flush() {
    if (open_) [[unlikely]]
      flush_open();
  }
  /// The outbox has ended the attempt of a parcel.
  void on_answer(Position p, bool has_arrived);
  /// A steady time, or kNeverDue.
  Millis next_due() const;
  /// The queue is deleted, or has another leader. Answers the waiting batches.
  void close(QueueError why);

  std::uint64_t decided_count() const { return open_ ? open_->decided : 0; }
  /// The number of decided commits whose last parcels are below `end`. Those that a target has
  /// refused count only `with_refused`.
  std::uint64_t decided_below(Position end, bool with_refused) const;
  std::uint64_t count() const { return open_ ? open_->parcels.size() : 0; }
  std::uint64_t bytes() const { return open_ ? open_->bytes : 0; }
  std::uint64_t waiting_commits() const { return open_ ? open_->refused : 0; }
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
  void check_invariants() const;

 private:
  enum class Stage : std::uint8_t { staged, decided, arrived, dropped };
  struct Commit {
    Stage stage{Stage::staged};
    std::vector<Position> parcels{};
    /// Of them. A parcel's first attempt follows that of its predecessor, which keeps their order.
    std::size_t attempted{0}, arrived{0}, removed{0};
    LogIndex decided_at{0};              ///< 0 = a former leader has decided it
    std::optional<Millis> refused_at{};  ///< steady
    std::vector<Position> returned{};    ///< see ParcelAttempt
    /// Has the last parcel until its first attempt. The client's batch keeps that block anyway, and
    /// a large one would be read from disc again.
    BlockRef decision{};
    std::vector<PublishBatchRef> waiting{};
    bool has_returned{false};  ///< some deliveries, because the target of their messages is deleted
  };
  struct Open {
    std::map<Position, Parcel> parcels;
    std::map<std::uint64_t, Commit> commits;
    std::set<Position> due;  ///< the last parcels of the commits that can begin a first attempt
    /// The steady times at which a staged commit is given up, or a refused one answers its client.
    std::map<std::uint64_t, Millis> deadlines;
    std::deque<std::uint64_t> ending;      ///< commits that have arrived or were dropped
    std::vector<PublishBatchRef> answers;  ///< flush() gives them
    std::uint64_t bytes{0};
    std::uint64_t decided{0}, refused{0};
    Cursor cursor;
  };

  Open& open();
  /// They have the decided parcels that have not arrived.
  TargetLines& lines() const { return state_.outbox().lines(TransferKind::parcel); }
  Commit& commit_of(Position p) const { return open_->commits.at(open_->parcels.at(p).commit); }
  void flush_open();
  bool send_next();
  bool send(Position p, bool is_first_attempt);
  void limit_wait(std::uint64_t id, const Commit& commit);
  void end(std::uint64_t id, Stage stage);
  void return_deliveries(Commit& commit);
  void answer(Commit& commit, bool has_arrived);
  void remove_ended();
  void settle(const Parcel& parcel, bool takes_effect);

  QueueState& state_;
  std::unique_ptr<Open> open_;  ///< null: the queue has had no commit lately
};

}  // namespace warren::broker

#pragma once
// One group on one node: a core, its rows in the store, its state machine. Private to replica.
// Owner: the ReplicaNode; everything here runs on its owner.

#include "base/defaults/replication.h"
#include "base/log.h"
#include "base/lazy_container.h"
#include "cluster/raft/core.h"
#include "cluster/replica/frame.h"
#include "cluster/replica/held_body.h"
#include "cluster/replica/kept_log.h"
#include "cluster/replica/liveness.h"
#include "cluster/replica/log_cache.h"
#include "cluster/replica/pacing/pacing.h"
#include "cluster/replica/pacing/rebuild_rate.h"
#include "cluster/replica/reads/entry_loader.h"
#include "cluster/replica/reads/staged_rows.h"
#include "cluster/replica/recent_tails.h"
#include "cluster/replica/records.h"
#include "cluster/replica/shared_groups.h"
#include "cluster/replica/snapshot_transfer.h"
#include "cluster/replica/state_machine.h"
#include "storage/api/store.h"

#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace warren::replica {

class BodyExchange;
class CopyRepair;
class RollbackGuard;
class RowSweeper;
struct PartialSnapshotCheck;

struct GroupOptions {
  std::uint64_t checkpoint_entries{4'096};  ///< entries applied before rows are written
  std::uint64_t checkpoint_bytes{16ULL << 20};
  std::uint64_t trailing_entries{1'024};  ///< kept behind a checkpoint for members a little behind
  std::uint64_t laggard_entries{65'536};  ///< a member further behind gets a snapshot
  std::uint64_t kept_bytes{256ULL << 20};  ///< of consumed entries that all groups keep for other members
  std::uint64_t cache_bytes{1ULL << 20};
  std::uint64_t all_caches_bytes{32ULL << 20};  ///< of all groups; beyond it they keep only what is under way
  /// While this many bytes of entries wait for the node's disc, groups apply only what that disc has.
  std::uint64_t unsynced_bytes{16ULL << 20};
  std::size_t apply_per_turn{1'024};
  std::size_t chunk_bytes{defaults::kSnapshotChunk};
  std::size_t chunks_inflight{4};  ///< of one snapshot; at most raft::kMaxChunksInFlight
  std::uint64_t pinned_bytes{16ULL << 20};  ///< of rows kept for a snapshot; with more, checkpoints wait until they are sent
  std::uint64_t transfer_bytes{32ULL << 20};  ///< of all snapshots this node sends, in memory
  std::uint64_t rebuild_bytes_per_s{defaults::kRebuildRate};  ///< of snapshots for new copies of queues
  Millis chunk_resend_ms{300};
  Millis transfer_give_up_ms{10'000};
  Millis transfer_silence_ms{1'000};  ///< who says nothing for this long holds no memory meanwhile
  Millis read_retry_ms{250};  ///< an answer to a read may be lost with its stream: ask again
};

/// What the groups of a node share. Owner: the node.
struct GroupContext {
  storage::Store& store;
  const PeerTable& peers;
  Logger& logger;
  std::shared_ptr<const raft::Options> raft;
  std::shared_ptr<raft::Options> patient_raft;  ///< of groups whose followers do not wait
  GroupOptions options;
  /// A fresh local uid; its reservation joins the batch.
  std::function<storage::GroupUid(storage::GroupUid group, storage::WriteBatch&)> new_uid;
  /// Of the next read, all groups together. Begins elsewhere in each life of the process: the
  /// answer to a read of the former life must not be taken for that of a new one.
  std::uint64_t next_ticket{1};
  /// Bytes of snapshot pieces in memory, all groups together.
  std::uint64_t transfer_bytes{0};
  RebuildRate rebuild{};
  CopyRepair* repair{nullptr};  ///< null: damage stops the node
  /// Bytes of entries in the log caches, all groups together.
  std::uint64_t cached_bytes{0};
  RecentTails read_tails{};  ///< of entries that were read from disc to be sent
  HeldBody held_body{};
  BodyExchange* bodies{nullptr};  ///< null: a shared body is sent again in each frame
  LogBudget budget{options.kept_bytes};
  RollbackGuard* guard{nullptr};  ///< null: the store is assumed never to go back in time
  std::uint64_t unsynced_bytes{0};  ///< of the entries of all groups that are on their way to the disc
  std::function<void(storage::GroupUid)> touch{};  ///< gives a group a turn, if it still exists
  std::shared_ptr<RowSweeper> sweeper{};
};

using ProposeDone = std::function<void(Result<raft::Index>)>;
using ReadDone = std::function<void(Result<raft::Index>)>;

/// What all groups of a node add up to in one turn of its owner.
struct Turn {
  storage::WriteBatch batch;
  std::vector<std::function<void()>> durable;  ///< run in order once the batch is on disc
  std::vector<GroupMessage> mail;
  bool lasting{false};  ///< something must outlast a loss of power
};

/// Gives up the log and the rows of a uid with this turn.
void discard_log(GroupContext& context, storage::GroupUid log_uid, Turn& turn);

/// Invariants: the record last submitted equals record_; the rows on disc stand at record_.base
/// unless a checkpoint is in flight; the machine stands at core().applied_index(), also while an install is under way,
/// unless it has failed or is being replayed.
class Group final : public raft::LogSizes {
 public:
  /// `from`: where its rows are read; null when nothing of it can be in the store. After an error the caller keeps the machine.
  static Result<std::unique_ptr<Group>> open(GroupContext& context, storage::GroupUid uid,
                                             const GroupRecord& record, raft::LogEnd promised,
                                             std::unique_ptr<StateMachine>& machine, Millis now, const storage::Store* from);

  raft::Core& core() { return *core_; }
  const raft::Core& core() const { return *core_; }
  StateMachine& machine() { return *machine_; }
  storage::GroupUid uid() const { return uid_; }
  /// For the node's Pacer.
  GroupPacing pacing;
  /// For the node: what it counts of this group.
  GroupShare share;
  /// For the node: waits for the next turn.
  bool dirty{false};
  /// What the store has of it, once all is written.
  const GroupRecord& record() const { return record_; }
  std::uint64_t bytes(raft::Index index) const override;
  /// From memory, or from the store through `loader`. Errors: those of EntryLoader::get.
  /// `to_send`: a body that other groups' entries have too becomes the entry's tail.
  Result<raft::Entry> entry_at(raft::Index index, EntryLoader& loader, bool to_send = false) const;

  void propose(raft::Term term, std::vector<raft::Slice> bodies, ProposeDone done);
  void read(ReadDone done, Millis deadline);
  void step(raft::Message message, Millis now);
  void tick(Millis now);
  /// Snapshots or reads are under way: tick() wants to be called every 20 ms.
  bool busy() const {
    return !transfers_.empty() || reads_;
  }
  /// Nothing has come for a while: gives up what is quickly made again.
  void on_rest() {
    machine_->on_rest();
    cache_.evict(std::min(core_->applied_index(), core_->durable_index()), 0);
    if (loads_ && !loads_->is_needed(core_->staging() || install_)) loads_.reset();
    proposals_.rest();
    transfers_.rest();
  }
  /// Carries out the core's output; answers whether there is more to do at once.
  /// Errors: whatever the store says; the node must stop.
  Result<bool> drain(Turn& turn, Millis now);
  /// The disc failed or the group goes: every caller that waits gets an error.
  void fail_all(const Error& error);
  /// The store is about to write dead rows out: checkpoint soon. Answers whether there is anything to do.
  bool want_checkpoint();

 private:
  friend class CommittedEntries;
  friend class CopyRepair;
  friend class LogBudget;
  friend class MachineReplay;
  friend class Rebuilds;
  friend class SnapshotReceiver;

  struct PendingProposal {
    raft::Term term;
    ProposeDone done;
  };
  struct PendingRead {
    ReadDone done;
    Millis deadline;
  };
  struct AskedReads {
    Millis again_ms;
    std::vector<PendingRead> reads;
  };
  struct Reads {
    std::vector<PendingRead> fresh;
    std::map<std::uint64_t, AskedReads> asked;  ///< by ticket
    std::vector<std::pair<raft::Index, PendingRead>> granted;
    bool empty() const { return fresh.empty() && asked.empty() && granted.empty(); }
  };
  using Transfer = SnapshotTransfer;
  struct Replay {
    raft::Index next{0};  ///< the entry that the machine needs next; 0 = it needs the checkpoint
  };
  /// What the group holds so that it need not wait for the disc.
  struct Loads {
    std::optional<EntryLoader> entries{};
    std::optional<StagedRows> staged{};
    std::shared_ptr<PartialSnapshotCheck> check{};
    std::optional<Replay> replay{};  ///< see MachineReplay

    bool is_needed(bool stages) const { return check || replay || (staged && stages) || (entries && (entries->is_loading() || entries->has_news())); }
  };
  struct Install {
    raft::WriteSeq seq;
    storage::GroupUid staging_uid;
  };

  Group(GroupContext& context, storage::GroupUid uid, GroupRecord record,
        std::unique_ptr<StateMachine> machine)
      : context_(context), uid_(uid), record_(std::move(record)), machine_(std::move(machine)) {}

  // group.cpp
  Result<void> read_log(const storage::Store& from, raft::Restored& to);
  Result<void> make_core(raft::Restored restored, raft::LogEnd promised, Millis now);
  Result<void> restore_machine(const RowSource& rows);
  Loads& loads() const { return loads_ ? *loads_ : *(loads_ = std::make_unique<Loads>()); }
  bool is_replaying() const { return loads_ && loads_->replay; }
  bool is_read_on(raft::NodeId node) const override { return machine_->is_read_on(node); }
  bool has_loaded() const override { return loads_ && loads_->entries && loads_->entries->has_news(); }
  /// The rows from memory, if they are there.
  const RowSource& staged_rows(storage::GroupUid uid, const StoredRows& stored) const {
    if (loads_ && loads_->staged && loads_->staged->uid() == uid) return *loads_->staged;
    return stored;
  }
  std::function<void()> waker() const {
    return [&context = context_, uid = uid_] { context.touch(uid); };
  }
  Result<raft::Entry> own_entry(raft::Index index, bool to_send) const;
  void load_entries();
  void submit(raft::Write& write, Turn& turn);
  void put_record(Turn& turn);
  Result<void> mail(raft::Message message, Turn& turn);
  void on_durable(raft::WriteSeq seq);
  Result<bool> apply_ready();
  bool is_repaired(const Error& error) const { return context_.repair != nullptr && error.code == Errc::corruption; }
  void announce();
  void announce_members();
  void ask_reads(Millis now);
  void on_read_answer(const raft::ReadAnswer& answer, Millis now);
  void expire_reads(Millis now);
  void release_reads();

  // group_checkpoint.cpp
  Result<bool> maybe_checkpoint(Turn& turn);
  void on_checkpoint_durable(storage::GroupUid log_uid, std::shared_ptr<const LiveEntries> live);
  void compact(Keep keep = Keep::for_all_members);
  void set_floor(raft::Index upto);
  Result<bool> may_overwrite_rows();
  void begin_transfer(raft::NodeId to, Millis now);
  void pin(Transfer& transfer);
  Result<void> drive_transfers(Turn& turn, Millis now);
  Result<void> read_pieces(raft::NodeId to, Transfer& transfer, Millis now);
  void abandon_transfers();
  void on_snapshot_reply(const raft::Message& m, const raft::SnapshotReply& reply, Millis now);

  // Beside `dirty`, as there are many groups.
  bool checkpoint_inflight_ : 1 {false};
  bool checkpoint_wanted_ : 1 {false};
  bool announced_effective_ : 1 {false};
  bool skip_one_{false};
  std::uint32_t loose_{0};  ///< the last write that may vanish with the power (its lower half), 0 = none: no member may rely on it

  GroupContext& context_;
  storage::GroupUid uid_;
  GroupRecord record_;
  std::unique_ptr<StateMachine> machine_;
  std::optional<raft::Core> core_;  ///< from open() on
  LogCache cache_{context_.cached_bytes};
  mutable std::unique_ptr<Loads> loads_;  ///< null while there is nothing: idle groups are many
  raft::Index last_written_{0};
  LazyContainer<std::vector<raft::Held>> held_;
  LazyContainer<std::vector<raft::Message>> released_;  ///< their durability came; sent with the next turn
  std::unique_ptr<Error> failure_;

  std::shared_ptr<const LiveEntries> durable_live_;  ///< of the newest durable checkpoint; null = none
  KeptLog kept_{context_.budget};
  std::uint64_t bytes_since_checkpoint_{0};
  std::unique_ptr<Install> install_;  ///< under way: the machine is void until it is durable
  storage::GroupUid refused_staging_{0};  ///< a snapshot that the machine cannot read

  LazyContainer<std::map<raft::Index, PendingProposal>> proposals_;
  std::unique_ptr<Reads> reads_;  ///< nothing while nobody reads: idle groups are many
  LazyContainer<std::map<raft::NodeId, Transfer>> transfers_;
  raft::Term announced_term_{0};  ///< to the machine, with these two
  raft::NodeId announced_leader_{};
};

/// Moves the clock of the group's core before an input. The timers of a paced group do not run then.
inline void advance(Group& group, Millis now) {
  group.core().tick(now, group.pacing.is_paced ? raft::Core::Timers::hold : raft::Core::Timers::run);
}

}  // namespace warren::replica

#pragma once
// What can be replicated: a state machine and its rows on disc. Implemented by the metadata
// catalogue and by the ledger of a queue; run by cluster/replica on the group's owner.

#include "base/index_set.h"
#include "base/result.h"
#include "cluster/raft/config.h"
#include "cluster/raft/types.h"

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace warren::replica {

/// A committed entry. The body lives as long as the slice is held.
struct Command {
  raft::Index index{0};
  raft::Term term{0};
  raft::Slice body;
};

class RowStage;

/// Takes the rows of a checkpoint; keys are the machine's own, short and unique within the group.
class RowSink {
 public:
  virtual ~RowSink() = default;
  virtual void put(std::string_view key, std::string value) = 0;
  virtual void erase(std::string_view key) = 0;
  /// Returns a sink that collects up to `rows` rows over several turns, or null if this sink has no such thing.
  virtual std::unique_ptr<RowStage> make_stage(std::size_t rows);
  /// Takes over the rows of a stage without visiting them. Requires: a sink of the same log has made the stage, and
  /// this sink has got no row yet.
  virtual void adopt(RowStage&) {}
};

class RowStage : public RowSink {
 public:
  virtual bool is_full() const = 0;
};

inline std::unique_ptr<RowStage> RowSink::make_stage(std::size_t) { return nullptr; }

/// Gives back the rows of the newest durable checkpoint, and entries that were live in it.
class RowSource {
 public:
  using Visit = std::function<Result<void>(std::string_view key, std::string_view value)>;

  virtual ~RowSource() = default;
  /// Every row in key order; stops at the first failure and answers it.
  virtual Result<void> each(const Visit& visit) const = 0;
  /// A log entry's body. Errors: corruption when it is not there.
  virtual Result<raft::Slice> entry(raft::Index index) const = 0;
};

/// Where the group stands. Only an effective leader may act as leader.
struct Leadership {
  raft::Term term{0};
  raft::NodeId leader{};  ///< as far as known; none is 0
  bool effective{false};  ///< this member leads and has applied its own first entry
};

/// Deterministic: equal commands in equal order give equal state on every member.
/// Requires: state after apply(1..n) == state after restore(rows of a checkpoint at k) + apply(k+1..n).
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  /// Does anybody wait on other members for what the leader has committed? If not they hear of it with the next
  /// entries, or a heartbeat: half the messages. Never changes.
  virtual bool followers_wait() const { return true; }
  /// Whether clients read that member's copy at present, so that it must hear of each commit at once. Only a leader asks.
  virtual bool is_read_on(raft::NodeId) const { return false; }
  /// Called once per data entry, in index order.
  virtual void apply(const Command& command) = 0;
  /// The last command is more than one turn's work: it comes again, in the next turn, before any other. Meanwhile the
  /// state is that of the command before it, or one from which applying this one gives the same. No checkpoint is written.
  virtual bool unfinished() const { return false; }
  /// Whether the machine has lost its state by a fault of its own. It ignores commands until restore() succeeds. The
  /// member still votes and stores entries, but writes no checkpoint, so its log keeps all that a replay needs. A machine
  /// that fails in checkpoint() must have written no row, and one that fails in restore() must call every entry live.
  virtual bool has_failed() const { return false; }
  /// Called before checkpoint(), and again until it returns true. Commands may be applied in between. It may fill a
  /// stage of the sink, but must write nothing to the sink itself.
  virtual bool prepare_checkpoint(RowSink&) { return true; }
  /// Writes what changed since the last checkpoint, so that rows plus live entries are the state.
  virtual void checkpoint(RowSink& rows) = 0;
  /// Ascending indexes of applied entries whose bodies are still needed.
  virtual std::vector<raft::Index> live() const = 0;
  /// Every entry from this one on is needed, too: for a machine whose log is what it keeps.
  virtual raft::Index live_from() const { return kNone; }
  static constexpr raft::Index kNone = ~raft::Index{0};
  /// The entries before live_from() that such a machine needs, which are too many for live(). It may be null.
  virtual std::shared_ptr<const IndexSet> live_set() const { return nullptr; }
  /// Forgets everything and becomes what the rows say; they stand at `index`.
  /// Errors: corruption when the rows contradict each other.
  virtual Result<void> restore(const RowSource& rows, raft::Index index) = 0;
  /// Would `restore` take these rows? Asked before a snapshot takes the place of a log that is good.
  virtual Result<void> check(const RowSource&, raft::Index) const { return {}; }
  /// Does the entry mean nothing once this process has ended? With a single member it then counts before it is on the
  /// disc: after a loss of power the log may end before it.
  virtual bool passes(const raft::Slice&) const { return false; }
  /// True when apply() takes a body with a tail (raft::Slice). Other machines get every body in one piece.
  virtual bool takes_tails() const { return false; }
  /// Leadership or term changed; also called with effective once it is reached.
  virtual void on_leadership(const Leadership&) {}
  /// Nothing has come for a while, and the group waits for nothing: what is quickly made again may leave memory.
  virtual void on_rest() {}
  /// The membership that is committed and applied here: after restore, and with each change. A
  /// member that finds itself left out is removed by its owner (ReplicaNode::remove), not from here.
  virtual void on_members(const raft::Config&) {}
};

}  // namespace warren::replica

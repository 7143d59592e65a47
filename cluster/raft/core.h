#pragma once
// One member of one Raft group as a pure state machine: inputs change it, take() says what to do.
// Owner: whoever owns the group; no thread, clock, disc or network. The log's bodies stay outside.
// Source: D. Ongaro, "Consensus: Bridging Theory and Practice" (the thesis); deviations in README.

#include "base/clock.h"
#include "base/defaults/replication.h"
#include "base/prng.h"
#include "base/result.h"
#include "base/lazy_container.h"
#include "cluster/raft/config.h"
#include "cluster/raft/log_index.h"
#include "cluster/raft/output.h"
#include "cluster/raft/progress.h"
#include "cluster/raft/quorum.h"
#include "cluster/raft/types.h"

#include <boost/container/flat_map.hpp>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace warren::raft {

enum class Role : std::uint8_t { follower, pre_candidate, candidate, leader, stopped };
const char* role_name(Role role);

/// Why an input was not followed; each reason is counted.
enum class Refusal : std::uint8_t {
  wrong_term,         ///< an entry or answer claims a term it cannot have
  impossible_index,   ///< an index outside what can exist
  not_contiguous,     ///< entries that do not follow each other
  committed_conflict,  ///< an entry that contradicts a committed one
  not_member,         ///< an answer of a node that is not in the membership
  second_leader,      ///< an append of another leader of our own term
  bad_config,         ///< a membership that does not decode
  oversize,           ///< a body above kMaxBodyBytes
  lost_entries,       ///< a member does not hold what it had acknowledged (Progress::lost)
  count,
};
const char* refusal_name(Refusal refusal);

/// Sizes of entries in the log, known to whoever stores them. `bytes` may be an estimate.
class LogSizes {
 public:
  virtual ~LogSizes() = default;
  /// Returns 0 while the entry is being read from the disc. It is not sent until then.
  virtual std::uint64_t bytes(Index index) const = 0;
  /// Whether such a read has ended since the last Core::take().
  virtual bool has_loaded() const { return false; }
  /// Whether clients read the entries on that member. It then hears of commits as with Options::prompt_commit.
  virtual bool is_read_on(NodeId) const { return false; }
};

/// What the heartbeats between two nodes prove about this group. Times of the local steady
/// clock; 0 is never.
class Liveness {
 public:
  virtual ~Liveness() = default;
  /// When a heartbeat arrived in which `peer` vouched that it leads this group in this term.
  virtual Millis heard_ms(NodeId peer) const = 0;
  /// When the newest of our heartbeats was sent that `peer` answered as this group's follower.
  virtual Millis confirmed_ms(NodeId peer) const = 0;
  /// When anything last came from `peer`, provided that it also answers this node's heartbeats.
  /// This proves nothing about the group.
  virtual Millis present_ms(NodeId) const { return 0; }
  /// Silence of `peer` that may still be the network's: more on a bad one than the options say.
  virtual Millis patience_ms(NodeId) const { return 0; }
  /// What an answer of `peer` takes at the moment.
  virtual Millis round_trip_ms(NodeId) const { return 0; }
  /// The longest that `peer` has waited for its disc of late; 0 when it is taken for dead.
  virtual Millis disc_ms(NodeId) const { return 0; }
  /// Much waits to be sent to `peer`, or did a moment ago: that it answers nothing does not mean that something was lost.
  virtual bool crowded(NodeId) const { return false; }
};

struct Options {
  NodeId self{};
  std::uint64_t seed{1};
  Millis election_ms{defaults::kSuspectMinMs};   ///< silence before a campaign; drawn from [x, 2x)
  Millis lease_ms{defaults::kLeaseMs};      ///< a follower that heard its leader this recently supports no other
  Millis heartbeat_ms{defaults::kPeerHeartbeatMs};
  Millis quorum_ms{defaults::kSuspectMinMs * 2};     ///< a leader without contact to a majority for this long gives up
  Millis transfer_ms{500};   ///< a transfer that took longer, the heir's syncs aside, is called off
  /// Tell idle members at once how far is committed, not with the next heartbeat: for groups whose
  /// followers wait to apply what they proposed.
  bool prompt_commit{false};
  bool quiet{false};         ///< node heartbeats vouch for idle groups: send only what is needed
  /// The shell may put tick() off for any length of time. The silence of a member in this group is
  /// then no sign of a failure while its node is present (Liveness::present_ms). Requires: quiet.
  bool paced{false};
  bool may_vote{true};       ///< false on a node that forgets (RAM): never votes, never leads
  /// The nodes, perhaps including this one, that may have forgotten a later term. As voters they acknowledge
  /// only entries that are already committed, and a leader does not count them towards its majority.
  std::vector<NodeId> abstainers{};
  std::uint64_t max_append_bytes{defaults::kAppendBytes};
  InflightLimits inflight{};
  /// A member that lacks committed entries gets them through a smaller window, so that the entries
  /// of other groups do not wait behind them.
  bool yields_catch_up{false};
  std::uint64_t max_uncommitted_bytes{64ULL << 20};
};

/// Stands for a vote that a member may have cast and forgotten. No candidate has this id.
inline constexpr NodeId kForgottenVote{~std::uint64_t{0}};

/// What was found on disc. Terms and memberships of the entries above `base`, in order.
struct Restored {
  HardState hard;
  LogBase base;
  std::vector<Term> terms;                           ///< of entries base.index + 1 ...
  std::vector<std::pair<Index, Config>> configs;  ///< those among them that change the membership
  std::optional<StagedSnapshot> staged;           ///< a snapshot that a crash interrupted
  /// Of a log that this member had before, under the same name, and gave up. Others may count on what it held: it
  /// stands for none with less, itself included.
  LogEnd promised;
};

/// Invariants: durable_index() <= last_index(); commit_index() <= last_index(); both >= base
/// except while an install is being written; applied_index() <= commit_index(), and below the base until the
/// shell has restored what was installed; at most one membership above commit_index().
class Core {
 public:
  /// Requires: references outlive the core. Errors: corruption when `restored` contradicts itself.
  static Result<Core> restore(const Options& options, const LogSizes& sizes,
                              const Liveness& liveness, Restored restored, Millis now);
  /// The same with options that many cores share; `seed` is this core's own.
  static Result<Core> restore(std::shared_ptr<const Options> options, std::uint64_t seed,
                              const LogSizes& sizes, const Liveness& liveness, Restored restored,
                              Millis now);

  // --- inputs; each may add to the output ---

  enum class Timers : bool { run, hold };
  /// Moves the clock; call before any other input when time has passed, and at deadline(). With
  /// Timers::hold, the timers that are due wait for a later call.
  void tick(Millis now, Timers timers = Timers::run);
  void step(Message message);
  /// Everything up to and including write `seq` is durable.
  void persisted(WriteSeq seq);
  /// A write failed: this member stops for good and never speaks again.
  void write_failed();
  /// The state machine has applied everything up to `index`, or was restored there from an installed snapshot.
  void applied(Index index);
  /// Entries up to `index` are covered by a durable checkpoint and may vanish.
  /// Requires: base_index() <= index <= applied_index().
  void compact(Index index);
  /// The chunk of the last ChunkOrder with these numbers is durable under the staging uid.
  void chunk_stored(NodeId from, std::uint64_t transfer, std::uint64_t number);
  /// The stream ordered by SnapshotOrder ended without success, or the shell has discarded the chunks that `peer` sent.
  void snapshot_failed(NodeId peer);
  /// The stream to `node` broke or its heartbeats stopped: campaign after `delay` if it led us.
  /// `now` moves the clock, too: a tick before would have this member stand at once when its timer is long over.
  void peer_suspected(NodeId node, Millis delay, Millis now = 0);
  /// Nobody leads yet, and this member knows it: it asks for votes now, or again when some did not hear it. A leader asks
  /// for another term: its state machine is to begin behind all that was proposed in this one.
  void stand();
  /// `node` speaks as a new process. What a voter acknowledged counts until it says otherwise; a learner may be a
  /// node that forgets (RAM), so what it holds is found out anew.
  void peer_restarted(NodeId node);

  /// Appends commands if this is the leader of `term`. Answers the index of the first.
  /// Errors: conflict (not leader of that term), unavailable (handing over), exhausted (cap),
  /// invalid_argument (empty or oversize).
  Result<Index> propose(Term term, std::vector<Slice> bodies);
  /// Starts the change to `target`, through a joint membership if it needs one.
  /// Errors: conflict (not leader, change under way, own term not committed), as next_config.
  Result<Index> change_config(Term term, const Config& target);
  /// The other one of two voters is lost: this one leads on as the only voter. It holds all that was ever committed,
  /// as nothing was without it. The other listens when it is back.
  /// Requires: the caller keeps the other from doing the same, and from this group if it did.
  /// Errors: conflict when this is not one of exactly two voters, or has heard that the other one has more.
  Result<void> go_on_alone();
  /// Hands leadership to an up-to-date voter, when all proposals can be applied here. `disc_stalls`: when they are committed.
  /// `resigns`: if the transfer takes too long, the leader steps down and lets the others elect one.
  /// Errors: conflict, invalid_argument.
  Result<void> transfer(NodeId to, bool disc_stalls = false, bool resigns = false);
  /// Asks for a read index; the answer comes in Output::reads under `ticket`.
  void read(std::uint64_t ticket);
  /// Gives leadership up at once (the disc stands still) and stands back for `ms`.
  /// From now on it also keeps the promise `promised`, as in Restored.
  void step_down(Millis ms, LogEnd promised = {});
  /// This member may have voted in any term up to `term`, and forgotten it. It enters that term unless it
  /// is in a later one, and grants no further vote in it.
  void recall_term(Term term);
  /// The last resort, when most voters are gone for good: this member is the group from now on. What it holds is the truth,
  /// also what was never committed; what it does not hold is lost. Requires: nobody brings those voters back.
  /// Errors: conflict (there is a leader, or this member never votes).
  Result<void> take_over();

  Output take();

  // --- state ---

  NodeId self() const { return options_->self; }
  Role role() const { return role_; }
  Term term() const { return hard_.term; }
  NodeId vote() const { return hard_.vote; }
  NodeId leader() const { return leader_; }
  bool abstains(NodeId node) const { return std::ranges::count(options_->abstainers, node) != 0; }
  Index commit_index() const { return hard_.commit; }
  Index applied_index() const { return applied_; }
  Index durable_index() const { return durable_; }
  const LogIndex& log() const { return log_; }
  /// What its vote vouches for: its log, or one that it gave up.
  LogEnd promised() const { return std::max(promised_, log_.end()); }
  /// Leader whose own first entry is committed and applied: only now may it act as leader.
  bool effective() const;
  /// Effective, and at `now` (steady clock, ms) a majority confirmed us less than the lease ago: a deposed
  /// leader claims it for no longer than that into its successor's term. Not from tick()'s time, which in
  /// an idle group is that of the last heartbeat.
  bool lease_valid(Millis now) const;
  /// As lease_valid, and also where members are farther apart than the lease is long: there every answer of a majority
  /// is older, and one that is as young as the way allows counts (2 * quorum_ms at most). So long may a deposed leader
  /// of far members not know it: nothing may rely on this but what can bear two for a while.
  bool vouched_for(Millis now) const;
  const Config& config() const { return *configs_.back().second; }
  bool config_pending() const { return configs_.back().first > hard_.commit; }
  /// Membership in force at `index` and where it was entered. Requires: index within the log.
  std::pair<Index, KeptConfig> config_at(Index index) const;
  /// When tick() has something to do next.
  Millis deadline() const;
  /// Nothing is under way, and heartbeats between the nodes vouch for the group: while they do, nobody needs tick().
  bool rests(Millis now) const;
  bool staging() const { return staging_ != nullptr; }
  std::uint64_t uncommitted_bytes() const { return lead().uncommitted_bytes; }
  /// Size of the entry at `index`, as LogSizes::bytes. Requires: base_index() < index <= last_index().
  std::uint64_t size_of(Index index) const;
  std::uint64_t refused(Refusal why) const { return refusals_ ? (*refusals_)[static_cast<std::size_t>(why)] : 0; }
  /// Nothing unless leader and `node` is a member.
  const Progress* progress(NodeId node) const;
  /// The newest reason why an input was not followed, once; Refusal::count when there is none.
  Refusal take_refusal() { return std::exchange(last_refusal_, Refusal::count); }
  NodeId transferee() const { return lead().transferee; }

 private:
  Core(std::shared_ptr<const Options> options, std::uint64_t seed, const LogSizes& sizes,
       const Liveness& liveness, Millis now);

  struct PendingWrite {
    WriteSeq seq;
    Index last;  ///< durable index once it lands
    Millis since;
  };
  struct PendingRead {
    std::uint64_t ticket;
    NodeId asker;
    Index index;
    std::uint64_t round;  ///< confirmed by a majority at or above this
  };
  struct Staging {
    NodeId from;
    Term term;
    std::uint64_t transfer;
    std::uint64_t stored{0};   ///< chunks below are durable
    std::uint64_t ordered{0};  ///< chunks below are ordered to be stored; >= stored
    std::optional<std::uint64_t> last;  ///< number of the last chunk, once it was ordered
    LogBase base;
  };

  using Ballots = std::vector<std::pair<NodeId, bool>>;
  struct Election {
    Ballots pre_votes, votes;
    NodeId predecessor{};  ///< the leader that has asked for this election
    std::optional<WriteSeq> own_vote_seq;  ///< our own vote counts once this is durable
  };
  struct Leading {
    boost::container::flat_map<NodeId, Progress> progress;
    Index noop_index{0};
    std::uint64_t round{0};
    Millis heartbeat_at{0};
    Millis since{0};
    Millis resumed_at{0};  ///< the last tick that came late; no member was asked anything before it
    std::uint64_t uncommitted_bytes{0};
    std::vector<std::pair<Index, std::uint64_t>> uncommitted;  ///< own entries not yet committed
    NodeId transferee{};
    Millis transfer_until{0};
    std::uint32_t heir_disc_ms{0};  ///< when the transfer began
    bool disc_stalls{false}, resigns{false};  ///< as transfer() was told
    std::vector<PendingRead> reads;
  };
  using Refusals = std::array<std::uint32_t, static_cast<std::size_t>(Refusal::count)>;
  Election& election() {
    if (!election_) election_ = std::make_unique<Election>();
    return *election_;
  }
  Leading& lead() {
    if (!leading_) leading_ = std::make_unique<Leading>();
    return *leading_;
  }
  /// Of a member that does not lead: what one knows that has just begun to.
  const Leading& lead() const {
    static const Leading kNothing;
    return leading_ ? *leading_ : kNothing;
  }

  // core.cpp
  void finish();
  void refuse(Refusal why) {
    if (!refusals_) refusals_ = std::make_unique<Refusals>();
    ++(*refusals_)[static_cast<std::size_t>(why)];
    last_refusal_ = why;
  }
  template <class P>
  void send(NodeId to, P payload) {
    put_message(out(), options_->self, to, hard_.term, std::move(payload));
  }
  void dispatch(Message& message);
  void become_follower(Term term, NodeId leader);
  void leave_leadership();
  void truncate_from(Index from);
  void clip_pending(Index last);
  void append_entry(Entry entry);
  Write& writing();
  Output& out() {
    if (!out_) out_ = std::make_unique<Output>();
    return *out_;
  }
  void hold_until_durable();
  void set_commit(Index index);
  void restart_election_timer();
  Millis leader_contact() const;

  // election.cpp
  void on_election_timeout();
  void pre_campaign();
  void campaign(bool transfer, NodeId predecessor = kNoNode);
  void count_pre_vote(NodeId node, bool granted);
  void count_vote(NodeId node, bool granted);
  Tally count(Ballots& ballots, NodeId node, bool granted) const;
  bool election_waits_for_disc() const;
  void become_leader();
  bool bound_to_leader() const;
  bool leader_is_present() const;
  Index claimed_last_index() const;
  Term claimed_last_term() const;
  bool votes_at_all() const;
  void on_pre_vote(const Message& m, const PreVote& ask);
  void on_pre_vote_reply(const Message& m, const PreVoteReply& reply);
  void on_vote(const Message& m, const Vote& ask);
  void on_vote_reply(const Message& m, const VoteReply& reply);
  void on_timeout_now(const Message& m);

  // leading.cpp
  void tick_leader();
  void append_own(EntryKind kind, Slice body);
  void follow_config();
  void send_all();
  void heartbeat_round(bool all);
  void send_entries(NodeId to, Progress& progress);
  void send_heartbeat(NodeId to, Progress& progress);
  /// How far is committed, when prompt_commit and nothing else is on its way that says it.
  void prompt(NodeId node, Progress& progress);
  void on_append_reply(const Message& m, const AppendReply& reply);
  void maybe_commit();
  void after_commit();
  void finish_transfer();
  /// A majority was heard within so long before `now`.
  bool majority_contact(Millis now, Millis within) const;
  /// The same; `within` tells it for each member.
  template <class Within>
  bool majority_contact_by(Millis now, const Within& within) const;
  /// Silence that is still the network's takes no leadership away.
  bool hears_majority() const;
  void add_read(std::uint64_t ticket, NodeId asker);
  void answer_reads();
  void fail_reads();
  void release_waiting_reads();
  void answer_read(const PendingRead& read, bool ok);

  // following.cpp
  void on_append(const Message& m, Append& append);
  bool entries_valid(const Append& append);
  void accept_entries(Append& append);
  void reject_append(const Message& m, const Append& append);
  void acknowledge(NodeId to, Index match, const Echo& echo);
  void on_snapshot_chunk(const Message& m, SnapshotChunk& chunk);
  void on_snapshot_reply(const Message& m, const SnapshotReply& reply);
  void finish_staging();
  void on_read_request(const Message& m, const ReadRequest& ask);
  void on_read_reply(const Message& m, const ReadReply& reply);

  std::shared_ptr<const Options> options_;
  const LogSizes* sizes_;
  const Liveness* liveness_;
  Prng prng_;
  Millis now_;

  Role role_{Role::follower};
  bool dirty_{false};  ///< this input must end in a write, if only of the hard state
  bool own_vote_due_{false};
  Refusal last_refusal_{Refusal::count};
  HardState hard_;
  NodeId leader_{};
  LogIndex log_;
  LogEnd promised_;
  Index durable_{0};
  Index applied_{0};
  Index told_commit_{0};  ///< the most that a leader called committed, also what is not here yet
  std::vector<std::pair<Index, KeptConfig>> configs_;  ///< base first, then those in the log

  WriteSeq last_seq_{};
  WriteSeq durable_seq_{};
  LazyContainer<std::vector<PendingWrite>> pending_writes_;
  std::unique_ptr<Write> write_;  ///< of this input, once it needs one
  std::unique_ptr<Output> out_;  ///< made when there is something to say

  Millis contact_ms_{0};
  Millis election_at_{0};
  Millis stand_back_until_{0};
  std::unique_ptr<Staging> staging_;
  // Most groups of a node are at rest, and others lead most of them.
  std::unique_ptr<Election> election_;  ///< while this member stands
  std::unique_ptr<Leading> leading_;    ///< while it leads
  std::unique_ptr<Refusals> refusals_;  ///< null: none
};

/// The state machine may apply up to here: committed and on this member's own disc. A shell that keeps the later
/// entries in memory until they are durable may apply up to commit_index().
Index apply_limit(const Core& core);
/// Membership and term at `index`, for a checkpoint. Requires: index within the log.
LogBase describe(const Core& core, Index index);

}  // namespace warren::raft

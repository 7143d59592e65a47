#include "node/queues/logs/witness_failover.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/raft/mutant.h"

namespace warren::queue_logs {

namespace {

constexpr Millis kProposeAgainMs = 200;
// The mark stays for so long after a group asked for it, so that the group gets its turn.
constexpr Millis kMarkWantedMs = 300;
// These bounds keep a turn below a millisecond.
constexpr std::size_t kWitnessLooks = 500, kTakeOversPerTurn = 64;

}  // namespace

WitnessFailover::WitnessFailover(Links links)
    : links_(std::move(links)), tokens_(links_.incarnation ^ links_.self.value) {}

bool WitnessFailover::is_active() const {
  return metadata::witnessed_pair(links_.owner.catalogue().members()).has_value();
}

const metadata::MemberDef* WitnessFailover::own_entry() const {
  return links_.owner.catalogue().find_member(links_.self.value);
}

/// The other data node. After the pair has ended, it is a node that still has this node's mark.
const metadata::MemberDef* WitnessFailover::other_entry() const {
  const metadata::Members& members = links_.owner.catalogue().members();
  const std::uint64_t self = links_.self.value;
  if (const auto pair = metadata::witnessed_pair(members)) {
    if (pair->first != self && pair->second != self) return nullptr;
    return &members.at(pair->first == self ? pair->second : pair->first);
  }
  for (const auto& [id, member] : members)
    if (member.out_by == self) return &member;
  return nullptr;
}

bool WitnessFailover::holds_mark(const metadata::MemberDef& other) const {
  return token_ != 0 && other.out_token == token_ && other.out_by == links_.self.value;
}

bool WitnessFailover::has_failed(raft::NodeId node) const {
  if (!links_.connected(node)) return true;
  return links_.stalled_ms != 0 && links_.replica.peers().disc_ms(node) >= links_.stalled_ms &&
         !links_.replica.disc_stalls();
}

void WitnessFailover::tick() { advance(); }

void WitnessFailover::advance() {
  urgent_ = false;
  const metadata::MemberDef* other = other_entry();
  if (other == nullptr) return;
  const raft::NodeId peer(other->id);
  const bool failed = has_failed(peer), in_sync = !own_entry()->out() || WARREN_MUTANT(101);
  if (failed && in_sync && is_active() && (holds_mark(*other) || WARREN_MUTANT(100)))
    go_on_without(peer);
  const Millis now = links_.clock.steady_ms();
  if (holds_mark(*other)) {
    if (!failed && !rests(peer) && now >= wanted_until_) check_return(*other);
    return;
  }
  // A node that is about to stop leaves the record to the one that stays.
  const bool wanted = failed || (!rests(links_.self) && (rests(peer) || now < wanted_until_));
  if (other->out() || (wanted && in_sync)) propose(*other, true);
  // The catalogue may show the mark before the proposal is answered.
  urgent_ = proposing_ && failed;
}

void WitnessFailover::propose(const metadata::MemberDef& other, bool out) {
  if (proposing_ || links_.clock.steady_ms() < propose_not_before_) return;
  if (out) token_ = tokens_.next() | (metadata::kUncheckedToken + 1);
  const metadata::MarkMember command{other.id, links_.self.value, token_, out};
  if (!out && !WARREN_MUTANT(103)) token_ = 0;
  taken_to_ = checked_to_ = 0;
  proposing_ = true;
  const bool news = out != other.out(), failed = has_failed(raft::NodeId(other.id));
  links_.owner.apply_all({command}, [this, alive = std::weak_ptr<char>(alive_), name = other.name,
                                     out, news, failed](const Result<void>& result) {
    if (alive.expired()) return;
    proposing_ = false;
    if (!result) propose_not_before_ = links_.clock.steady_ms() + kProposeAgainMs;
    if (!result || !news) return;
    if (!out)
      links_.log.info(LogArea::cluster, "node {} is recorded as in sync", name);
    else if (failed)
      links_.log.warning(LogArea::cluster,
                         "node {} has failed and is recorded as out of sync; this node leads the "
                         "queues and confirms alone until that node has caught up",
                         name);
    else
      links_.log.info(LogArea::cluster,
                      "node {} is recorded as out of sync while the voters of queues change", name);
  });
}

// ---- going on alone -----------------------------------------------------------------------------

/// Passes over the groups again and again, because queues may be declared or become ready later.
void WitnessFailover::go_on_without(raft::NodeId other) {
  std::size_t taken = 0;
  for (std::size_t n = 0; n < kWitnessLooks && taken < kTakeOversPerTurn; ++n) {
    taken_to_ = links_.next_copy(taken_to_);
    if (taken_to_ == 0) break;
    if (go_on_without(other, taken_to_)) ++taken;
  }
  if (taken == 0) return;
  checked_to_ = 0;
  urgent_ = taken_to_ != 0;
  links_.want_turn();
}

bool WitnessFailover::go_on_without(raft::NodeId other, metadata::QueueUid uid) {
  const raft::Core* core = links_.replica.core(uid);
  if (core == nullptr) return false;
  const raft::Config& config = core->config();
  if (config.voters.size() != 2 || config.joint() || !config.is_voter(links_.self) ||
      !config.is_voter(other))
    return false;
  // A removed copy is not kept up to date, and a copy that is being rebuilt lacks entries.
  const auto* def = links_.owner.catalogue().find_queue(uid);
  if (def == nullptr || !def->still_has_copy(links_.self.value) ||
      core->promised() > core->log().end())
    return false;
  if (core->role() != raft::Role::leader) return links_.replica.take_over(uid).has_value();
  // A leader keeps its term, so its clients notice nothing. If it cannot change the membership now,
  // it soon steps down for lack of a majority.
  std::vector<raft::NodeId> learners = config.learners;
  learners.push_back(other);
  const raft::Config alone = raft::make_config({links_.self}, std::move(learners));
  if (!links_.proposed(uid) || !links_.replica.change_config(uid, core->term(), alone))
    return false;
  links_.skip(uid);
  return true;
}

// ---- changes of voters --------------------------------------------------------------------------

bool WitnessFailover::permits(metadata::QueueUid uid, const raft::Config& now,
                              const raft::Config& next) {
  const metadata::MemberDef* own = own_entry();
  if (own == nullptr || next.voters == now.voters || WARREN_MUTANT(104)) return true;
  const bool active = is_active();
  // Without a pair the usual rules hold, but the other node may have taken over this node's groups.
  if (!active && own->out()) return false;
  const metadata::MemberDef* other = active ? other_entry() : nullptr;
  if (other == nullptr) {
    checked_to_ = 0;
    return true;
  }
  const raft::NodeId peer(other->id);
  if (!next.is_voter(links_.self)) {
    // The other node takes this node's vote away, once it leads.
    if (links_.connected(peer) && !rests(peer)) (void)links_.replica.transfer(uid, peer);
    return false;
  }
  const bool demotes = now.is_voter(peer) && !next.is_voter(peer);
  // A node that is out must first be checked by the other one, which must not be kept waiting.
  if (own->out() && (demotes || !other->out())) return false;
  wanted_until_ = links_.clock.steady_ms() + kMarkWantedMs;
  if (!holds_mark(*other)) return false;
  checked_to_ = 0;
  return true;
}

// ---- the return of the other node ---------------------------------------------------------------

/// Only this node can take a group out of sync, and each time it does, the check begins again.
void WitnessFailover::check_return(const metadata::MemberDef& other) {
  for (std::size_t n = 0; n < kWitnessLooks; ++n) {
    const metadata::QueueUid uid = links_.next_copy(checked_to_);
    if (uid == 0) return propose(other, false);
    if (!is_in_sync(raft::NodeId(other.id), uid) && !WARREN_MUTANT(102)) return;
    checked_to_ = uid;
  }
}

bool WitnessFailover::is_in_sync(raft::NodeId other, metadata::QueueUid uid) const {
  const auto* def = links_.owner.catalogue().find_queue(uid);
  const raft::Core* core = links_.replica.core(uid);
  if (def == nullptr || core == nullptr || !core->config().is_voter(links_.self)) return true;
  if (!def->still_has_copy(other.value) && !core->config().is_voter(other))
    return !is_active() || def->copies < 2 || !def->leaving.empty();  // else it gets a copy soon
  if (core->config_pending()) return false;
  if (core->config().is_voter(other)) return true;
  if (is_active()) return false;
  // Without a pair the other node may remain a learner. It must only have learned of that.
  const raft::Progress* progress = core->progress(other);
  return core->role() != raft::Role::leader ||
         (progress != nullptr && progress->match() >= core->config_at(core->commit_index()).first);
}

}  // namespace warren::queue_logs

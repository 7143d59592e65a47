#include "node/queues/logs/witness_failover.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/raft/mutant.h"
#include "cluster/replica/health/health_monitor.h"
#include "cluster/replica/pacer.h"
#include "cluster/replica/rollback_guard.h"

namespace warren::queue_logs {

namespace {

constexpr Millis kProposeAgainMs = 200;
// The mark is kept for this long after a group has asked for it, so that the group has time to make
// its change.
constexpr Millis kMarkWantedMs = 300;
// A node that does not hear the witness waits for this long before it marks a silent node.
constexpr Millis kYieldMs = 5'000;
// A witness that has been silent for no longer than this counts as heard.
constexpr Millis kWitnessHeardMs = 200;
// These bounds keep a turn below a millisecond.
constexpr std::size_t kWitnessLooks = 500, kTakeOversPerTurn = 64;

/// The other node of a queue that has copies on exactly two nodes, `self` among them; else 0.
/// Copies that are being removed count, because they may still vote.
std::uint64_t partner_in(const metadata::QueueDef& def, raft::NodeId self) {
  if (def.replicas.size() + def.leaving.size() != 2 || !def.still_has_copy(self.value)) return 0;
  for (const std::uint64_t id : def.replicas)
    if (id != self.value) return id;
  for (const std::uint64_t id : def.leaving)
    if (id != self.value) return id;
  return 0;
}

bool only_these_vote(const raft::Config& config, raft::NodeId one, raft::NodeId other) {
  return config.voters.size() == 2 && !config.joint() && config.is_voter(one) &&
         config.is_voter(other);
}

/// Whether a voter may lack committed entries, because its copy is being rebuilt. A leader knows
/// that. Of two voters, the one that leads has every entry.
bool is_being_refilled(const raft::Core& core, raft::NodeId voter) {
  if (core.role() != raft::Role::leader) return core.leader() != voter;
  const raft::Progress* progress = core.progress(voter);
  return progress == nullptr || progress->match() < core.commit_index();
}

}  // namespace

WitnessFailover::WitnessFailover(Links links)
    : links_(std::move(links)), tokens_(links_.incarnation ^ links_.self.value) {}

bool WitnessFailover::is_witnessed() const {
  return metadata::has_witness(links_.owner.catalogue().members());
}

bool WitnessFailover::is_out_for(std::uint64_t other) const {
  const metadata::MemberDef* own = links_.owner.catalogue().find_member(links_.self.value);
  return own != nullptr && own->out_for(other) && !WARREN_MUTANT(101);
}

bool WitnessFailover::holds_mark(const metadata::MemberDef& other) {
  const auto mark = other.out_marks.find(links_.self.value);
  return mark != other.out_marks.end() && mark->second == peers_[other.id].token;
}

bool WitnessFailover::has_failed(raft::NodeId node) const {
  return !links_.connected(node) ||
         links_.replica.health().has_failed_disc(node, links_.stalled_ms);
}

/// Whether this node lets the silent `node` propose its mark first. A node that has lost the
/// witness as well is probably in a zone that is being cut off. It could still commit a mark
/// through a neighbour, and the shared queues would then wait for the lost zone. The wait is
/// bounded, because the witness itself may have failed. Safety does not depend on this rule.
bool WitnessFailover::yields_to(raft::NodeId node) const {
  const Millis now = links_.clock.steady_ms();
  const auto& peers = links_.replica.peers();
  const Millis silence = peers.silence_ms(node, now);
  if (links_.connected(node) || silence >= kYieldMs) return false;
  // A witness that fell silent together with `node` may not be suspected yet.
  return std::ranges::any_of(links_.owner.catalogue().members(), [&](const auto& member) {
    const raft::NodeId id(member.first);
    return member.second.witness && !rests(id) &&
           (!links_.connected(id) ||
            peers.silence_ms(id, now) > std::max(kWitnessHeardMs, silence / 2));
  });
}

void WitnessFailover::tick() {
  urgent_ = false;
  const metadata::Catalogue& catalogue = links_.owner.catalogue();
  const metadata::MemberDef* own = catalogue.find_member(links_.self.value);
  if (own == nullptr || !own->holds_copies()) return;
  // The record may call this node in sync although its data has gone back in time.
  const replica::RollbackGuard* guard = replica::RollbackGuard::of(links_.replica);
  if (guard != nullptr && !guard->may_lead_queues()) return;
  std::erase_if(peers_,
                [&](const auto& peer) { return catalogue.find_member(peer.first) == nullptr; });
  // The marks remain after the witness has left, until each node has caught up. The ids are copied
  // first, because a proposal may change the member list.
  const bool witnessed = is_witnessed();
  std::vector<std::uint64_t> others;
  for (const auto& [id, member] : catalogue.members())
    if (id != own->id && member.holds_copies() && (witnessed || member.out_for(own->id)))
      others.push_back(id);
  for (const std::uint64_t id : others)
    if (const metadata::MemberDef* other = catalogue.find_member(id)) advance(*other);
}

void WitnessFailover::advance(const metadata::MemberDef& other) {
  const raft::NodeId node(other.id);
  const Peer& peer = peers_[other.id];
  // A marked node cannot go on itself. It therefore counts as failed if it only sends.
  const bool is_deaf = holds_mark(other) && !links_.replica.peers().is_present(node);
  const bool failed = has_failed(node) || is_deaf, in_sync = !is_out_for(other.id);
  if (failed && in_sync && is_witnessed() && (holds_mark(other) || WARREN_MUTANT(100)))
    go_on_without(node);
  const bool asked = links_.clock.steady_ms() < peer.wanted_until;
  if (holds_mark(other)) {
    if (!failed && !rests(node) && !asked) check_return(other);
    return;
  }
  // A node that is about to stop leaves the marking to the node that stays.
  const bool wanted = failed || (!rests(links_.self) && (rests(node) || asked));
  if (other.out_for(links_.self.value) || (wanted && in_sync && !yields_to(node)))
    propose(other, true);
  // The catalogue may show the mark before the proposal is answered.
  urgent_ = urgent_ || (peer.proposing && failed);
}

void WitnessFailover::propose(const metadata::MemberDef& other, bool out) {
  Peer& peer = peers_[other.id];
  if (peer.proposing || links_.clock.steady_ms() < peer.propose_not_before) return;
  if (out) peer.token = tokens_.next() | (metadata::kUncheckedToken + 1);
  const metadata::MarkMember command{other.id, links_.self.value, peer.token, out};
  if (!out && !WARREN_MUTANT(103)) peer.token = 0;
  peer.taken_to = peer.checked_to = 0;
  peer.proposing = true;
  const bool news = out != other.out_for(links_.self.value);
  const bool failed = has_failed(raft::NodeId(other.id));
  links_.owner.apply_all({command}, [this, alive = std::weak_ptr<char>(alive_), id = other.id,
                                     name = other.name, out, news,
                                     failed](const Result<void>& result) {
    if (alive.expired()) return;
    peers_[id].proposing = false;
    if (!result) peers_[id].propose_not_before = links_.clock.steady_ms() + kProposeAgainMs;
    if (!result || !news) return;
    if (!out)
      links_.log.info(LogArea::cluster, "node {} is recorded as in sync", name);
    else if (failed)
      links_.log.warning(LogArea::cluster,
                         "node {} has failed and is recorded as out of sync; this node leads the "
                         "queues that the two share, and confirms alone until that node is back",
                         name);
    else
      links_.log.info(LogArea::cluster,
                      "node {} is recorded as out of sync while the voters of queues change", name);
  });
}

// ---- going on alone -----------------------------------------------------------------------------

/// Passes over the groups again and again, because queues may be declared or become ready later.
void WitnessFailover::go_on_without(raft::NodeId other) {
  Peer& peer = peers_[other.value];
  std::size_t taken = 0;
  for (std::size_t n = 0; n < kTakeOversPerTurn; ++n) {  // Clients wait for these.
    const metadata::QueueUid uid = links_.replica.pacer().take_stranded();
    if (uid == 0) break;
    if (go_on_without(other, uid)) ++taken;
  }
  urgent_ = urgent_ || taken == kTakeOversPerTurn;
  for (std::size_t n = 0; n < kWitnessLooks && taken < kTakeOversPerTurn; ++n) {
    peer.taken_to = links_.next_copy(peer.taken_to);
    if (peer.taken_to == 0) break;
    if (go_on_without(other, peer.taken_to)) ++taken;
  }
  if (taken == 0) return;
  peer.checked_to = 0;
  urgent_ = urgent_ || peer.taken_to != 0;
  links_.want_turn();
}

bool WitnessFailover::go_on_without(raft::NodeId other, metadata::QueueUid uid) {
  const raft::Core* core = links_.replica.core(uid);
  if (core == nullptr || !only_these_vote(core->config(), links_.self, other)) return false;
  // A third copy may have been given a vote that this node does not know of. A copy that is being
  // rebuilt lacks entries. In both cases this node must not continue alone.
  const auto* def = links_.owner.catalogue().find_queue(uid);
  if (def == nullptr || partner_in(*def, links_.self) != other.value ||
      core->promised() > core->log().end())
    return false;
  if (core->role() != raft::Role::leader) return links_.replica.take_over(uid).has_value();
  // A leader keeps its term, so its clients notice nothing. If it cannot change the membership now,
  // it soon steps down for lack of a majority.
  const raft::Config alone = raft::make_config({links_.self}, {other});
  if (!links_.proposed(uid) || !links_.replica.change_config(uid, core->term(), alone))
    return false;
  links_.skip(uid);
  return true;
}

// ---- changes of voters --------------------------------------------------------------------------

/// Returns whether this node holds the mark. If not, tick() proposes it.
bool WitnessFailover::asks_for_mark(std::uint64_t other) {
  const metadata::MemberDef* member = links_.owner.catalogue().find_member(other);
  if (member == nullptr) return true;
  peers_[other].wanted_until = links_.clock.steady_ms() + kMarkWantedMs;
  return holds_mark(*member);
}

bool WitnessFailover::permits(metadata::QueueUid uid, const raft::Config& now,
                              const raft::Config& next) {
  const auto* def = links_.owner.catalogue().find_queue(uid);
  if (def == nullptr || next.voters == now.voters || WARREN_MUTANT(104)) return true;
  const std::uint64_t partner = partner_in(*def, links_.self);
  const bool needs_marks = is_witnessed() && (partner != 0 || next.voters.size() == 1);
  if (needs_marks && !next.is_voter(links_.self)) {
    // The other node takes this node's vote away, once it leads. It may have marked this node
    // already, for the sake of other queues.
    const raft::NodeId heir = next.voters.front();
    if (links_.connected(heir) && !rests(heir)) (void)links_.replica.transfer(uid, heir);
    return false;
  }
  for (const raft::NodeId voter : now.voters)  // That node may have taken the group over.
    if (is_out_for(voter.value) && only_these_vote(now, links_.self, voter)) return false;
  bool permitted = true;
  if (needs_marks) {
    // A failed disc keeps up with a quiet queue, but with a vote it would delay every confirm.
    if (const raft::NodeId other(partner);
        next.is_voter(other) && !now.is_voter(other) && !rests(links_.self) &&
        links_.replica.health().has_failed_disc(other, links_.stalled_ms))
      return false;
    // If only this node is out, the proposal would be refused until the other one has checked it.
    if (partner != 0) permitted = asks_for_mark(partner);
    for (const std::uint64_t id : def->replicas)
      if (id != links_.self.value && !asks_for_mark(id)) permitted = false;
  }
  if (!permitted) return false;
  for (auto& [id, peer] : peers_)
    if (def->still_has_copy(id)) peer.checked_to = std::min(peer.checked_to, uid - 1);
  return true;
}

// ---- the return of the other node ---------------------------------------------------------------

/// Checks the groups in the order of their ids. Only this node can take a shared group out of sync,
/// and permits() then moves the check back to that group.
void WitnessFailover::check_return(const metadata::MemberDef& other) {
  Peer& peer = peers_[other.id];
  for (std::size_t n = 0; n < kWitnessLooks; ++n) {
    const metadata::QueueUid uid = links_.next_copy(peer.checked_to);
    if (uid == 0) return propose(other, false);
    if (!is_in_sync(raft::NodeId(other.id), uid) && !WARREN_MUTANT(102)) return;
    peer.checked_to = uid;
  }
}

bool WitnessFailover::is_in_sync(raft::NodeId other, metadata::QueueUid uid) const {
  const auto* def = links_.owner.catalogue().find_queue(uid);
  if (def == nullptr || !def->still_has_copy(links_.self.value)) return true;
  if (!def->still_has_copy(other.value))  // A queue with one copy may be about to get its second.
    return def->replicas.size() > 1 || !is_witnessed() || links_.wanted_copies(*def) < 2;
  const raft::Core* core = links_.replica.core(uid);
  if (core == nullptr) return false;  // The copy is damaged, and its membership is unknown.
  const bool shared = partner_in(*def, links_.self) == other.value;
  // A copy that is being rebuilt has no membership, or an outdated one from the refilled log.
  if (shared && core->promised() > core->log().end()) return false;
  const raft::Config& config = core->config();
  if (!config.is_voter(links_.self)) return true;
  if (core->config_pending()) return false;
  if (is_witnessed() && !shared) return config.voters.size() > 1;
  if (is_witnessed())
    return only_these_vote(config, links_.self, other) && !is_being_refilled(*core, other);
  // Without a witness the other node may remain a learner, provided that it has received the
  // membership that says so.
  const raft::Progress* progress = core->progress(other);
  return core->role() != raft::Role::leader ||
         (progress != nullptr && progress->match() >= core->config_at(core->commit_index()).first);
}

}  // namespace warren::queue_logs

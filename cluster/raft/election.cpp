// Elections: pre-vote, vote, transfer of leadership. Source: Raft thesis 3.4, 3.6, 3.10, 9.6.
#include "base/assert.h"
#include "base/plumbing/probe.h"
#include "cluster/raft/core.h"
#include "cluster/raft/mutant.h"
#include "cluster/raft/quorum.h"

#include <algorithm>
#include <iterator>

namespace warren::raft {

bool Core::votes_at_all() const {
  if (!options_->may_vote || promised_ > log_.end()) return false;
  if (config().is_voter(options_->self)) return true;
  // Left out by a membership that is not known to be committed: the old one may still need us, and
  // perhaps nobody else holds the entry that leaves us out (4.2.2).
  return config_pending() && configs_.size() > 1 &&
         std::prev(configs_.end(), 2)->second->is_voter(options_->self);
}

bool Core::bound_to_leader() const {
  if (role_ == Role::leader) return majority_contact(now_, options_->lease_ms);
  return leader_ != kNoNode && now_ - leader_contact() < options_->lease_ms;
}

/// A paced leader may be silent in this group for a long time, so its node speaks for it.
bool Core::leader_is_present() const {
  const auto is_present = [this](NodeId node) {
    const Millis present = liveness_->present_ms(node);
    return node == options_->self || (present != 0 && now_ - present < options_->lease_ms);
  };
  if (!options_->paced || leader_ == kNoNode) return false;
  return role_ == Role::leader ? has_quorum(config(), is_present) : is_present(leader_);
}

Index Core::claimed_last_index() const {
  if (WARREN_MUTANT(6) && staging_) return std::max(staging_->base.index, log_.last_index());
  return log_.last_index();
}

Term Core::claimed_last_term() const {
  if (WARREN_MUTANT(6) && staging_) return std::max(staging_->base.term, log_.last_term());
  return log_.last_term();
}

/// This member's part in an election is not on its disc yet. The next election would wait for the same disc, and end this one.
bool Core::election_waits_for_disc() const {
  return leader_ == kNoNode && hard_.term > log_.last_term() && durable_seq_ < last_seq_;
}

void Core::on_election_timeout() {
  Millis patience = std::max(options_->election_ms, leader_ == kNoNode ? 0 : liveness_->patience_ms(leader_));
  bool heard = leader_ != kNoNode && now_ - leader_contact() < patience;
  // Nobody looked at this member while nodes vouched for its leader (rests): that one may speak for itself first.
  bool rested = options_->quiet && leader_ != kNoNode && now_ - election_at_ > 2 * options_->heartbeat_ms;
  if (heard || rested || election_waits_for_disc()) return restart_election_timer();
  const bool votes = votes_at_all();
  if (!votes) leader_ = kNoNode;  // as those who stand: nobody else would tell it that this one leads no more
  if (!votes || now_ < stand_back_until_) return restart_election_timer();
  pre_campaign();
}

void Core::peer_suspected(NodeId node, Millis delay, Millis now) {
  now_ = std::max(now_, now);
  if (role_ != Role::follower || leader_ != node) return;
  leader_ = kNoNode;
  contact_ms_ = 0;
  election_at_ = now_ + delay;
  finish();
}

void Core::stand() {
  if (role_ == Role::leader && votes_at_all()) {
    become_follower(hard_.term, kNoNode);
    campaign(true);
    return finish();
  }
  const bool waits = role_ == Role::follower || role_ == Role::pre_candidate;
  if (!waits || leader_ != kNoNode || !votes_at_all() || now_ < stand_back_until_) return;
  pre_campaign();
  finish();
}

void Core::step_down(Millis ms, LogEnd promised) {
  promised_ = std::max(promised_, promised);
  if (role_ == Role::stopped) return;
  stand_back_until_ = now_ + ms;
  if (role_ != Role::follower) become_follower(hard_.term, kNoNode);
  finish();
}

void Core::recall_term(Term term) {
  if (role_ == Role::stopped || term < hard_.term) return;
  if (term > hard_.term) become_follower(term, kNoNode);
  // No candidate of this term has an entry of it, so a log with such an entry refuses them all.
  if (hard_.vote == kNoNode && log_.last_term() < term) {
    hard_.vote = kForgottenVote;
    dirty_ = true;
  }
  finish();
}

/// A candidate stays one meanwhile: the votes of slow discs may still come.
void Core::pre_campaign() {
  WARREN_ASSERT(role_ != Role::leader && role_ != Role::stopped);
  if (role_ != Role::candidate) role_ = Role::pre_candidate;
  leader_ = kNoNode;
  election().pre_votes.clear();
  restart_election_timer();
  for (NodeId node : config().members()) {
    if (node == options_->self || !config().is_voter(node)) continue;
    send(node, PreVote{hard_.term + 1, claimed_last_index(), claimed_last_term()});
  }
  count_pre_vote(options_->self, true);
}

void Core::campaign(bool transfer, NodeId predecessor) {
  WARREN_ASSERT(role_ != Role::leader && role_ != Role::stopped);
  if (role_ == Role::candidate) WARREN_PROBE("a candidate begins another election");
  role_ = Role::candidate;
  leader_ = kNoNode;
  ++hard_.term;
  hard_.vote = options_->self;
  dirty_ = true;
  election_.reset();
  election().predecessor = predecessor;
  // With nobody to tell of this term, the vote and the leader's first entry may reach the disc in one write: before that
  // nothing is committed, and should it fail, nobody has heard of a term that this member then uses again.
  if (config().single() && !config_pending() && config().is_voter(options_->self)) return become_leader();
  own_vote_due_ = true;
  restart_election_timer();
  for (NodeId node : config().members()) {
    if (node == options_->self || !config().is_voter(node)) continue;
    send(node, Vote{claimed_last_index(), claimed_last_term(), transfer});
  }
  if (WARREN_MUTANT(5)) count_vote(options_->self, true);
}

/// With what `node` has said.
Tally Core::count(Ballots& ballots, NodeId node, bool granted) const {
  const auto of = [&](NodeId voter) { return std::ranges::find(ballots, voter, &Ballots::value_type::first); };
  if (const auto known = of(node); known != ballots.end()) {
    known->second = granted;
  } else if (config().is_member(node)) {  // whoever else answers must not make this grow
    ballots.emplace_back(node, granted);
  }
  return tally(config(), [&](NodeId voter) {
    const auto known = of(voter);
    return known == ballots.end() ? std::nullopt : std::optional(known->second);
  });
}

void Core::count_pre_vote(NodeId node, bool granted) {
  const Tally result = count(election().pre_votes, node, granted);
  if (result == Tally::won) return campaign(false);
  if (result == Tally::lost && role_ == Role::pre_candidate) become_follower(hard_.term, kNoNode);
}

void Core::count_vote(NodeId node, bool granted) {
  WARREN_ASSERT(role_ == Role::candidate && hard_.vote == options_->self);
  const Tally result = count(election().votes, node, granted);
  if (result == Tally::won) return become_leader();
  if (result == Tally::lost) become_follower(hard_.term, kNoNode);
}

void Core::on_pre_vote(const Message& m, const PreVote& ask) {
  // The leader asks with an entry of its own term in its log, so it has lost its leadership.
  if (options_->paced && m.from == leader_ && ask.last_term >= hard_.term) become_follower(hard_.term, kNoNode);
  bool granted = options_->may_vote && ask.asked > hard_.term && LogEnd{ask.last_term, ask.last_index} >= promised() &&
                 !bound_to_leader() && !leader_is_present() && !election_waits_for_disc();
  // This member's own campaign may be long overdue, and would split the votes.
  if (options_->paced && granted && role_ == Role::follower && leader_ == kNoNode) restart_election_timer();
  if (WARREN_MUTANT(9) && granted) {
    if (role_ == Role::leader) leave_leadership();
    role_ = Role::follower;
    hard_.term = ask.asked;
    hard_.vote = kNoNode;
  }
  send(m.from, PreVoteReply{ask.asked, granted});
}

void Core::on_pre_vote_reply(const Message& m, const PreVoteReply& reply) {
  if (!reply.granted && m.term > hard_.term) return become_follower(m.term, kNoNode);
  const bool asks = role_ == Role::pre_candidate || role_ == Role::candidate;
  if (asks && reply.asked == hard_.term + 1) count_pre_vote(m.from, reply.granted);
}

void Core::on_vote(const Message& m, const Vote& ask) {
  // Who hears a leader neither votes nor moves its term: a returning member cannot disrupt (4.2.3).
  if (!ask.transfer && m.term > hard_.term && bound_to_leader()) {
    WARREN_PROBE("a member that hears its leader ignores a candidate");
    return;
  }
  if (m.term > hard_.term) become_follower(m.term, kNoNode);
  bool free = hard_.vote == kNoNode || hard_.vote == m.from;
  bool granted = options_->may_vote && m.term == hard_.term && free && leader_ == kNoNode &&
                 LogEnd{ask.last_term, ask.last_index} >= promised();
  if (granted) {
    WARREN_ASSERT(role_ == Role::follower || role_ == Role::pre_candidate);
    if (hard_.vote != m.from) dirty_ = true;
    hard_.vote = m.from;
    restart_election_timer();
  }
  send(m.from, VoteReply{granted});
}

void Core::on_vote_reply(const Message& m, const VoteReply& reply) {
  if (role_ == Role::candidate) count_vote(m.from, reply.granted);
}

void Core::on_timeout_now(const Message& m) {
  if (role_ == Role::leader || !votes_at_all() || now_ < stand_back_until_) return;
  if (leader_ != m.from) return;
  campaign(true, m.from);
}

void Core::become_leader() {
  WARREN_ASSERT(role_ != Role::stopped && hard_.term > log_.last_term());  // The term has had no leader.
  WARREN_ASSERT(hard_.vote == options_->self);
  role_ = Role::leader;
  leader_ = options_->self;
  leading_ = std::make_unique<Leading>();
  const NodeId predecessor = election().predecessor;
  election_.reset();
  staging_.reset();
  lead().since = now_;
  follow_config();
  if (const auto at = lead().progress.find(predecessor); at != lead().progress.end()) at->second.set_predecessor();
  if (!WARREN_MUTANT(2)) {
    append_own(EntryKind::noop, Slice{});
    lead().noop_index = log_.last_index();
  }
  send_all();
  lead().heartbeat_at = now_ + options_->heartbeat_ms;
  maybe_commit();
}

}  // namespace warren::raft

#include "cluster/lifecycle/vote_hand_over.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/membership/majority.h"
#include "cluster/membership/votes.h"
#include "cluster/replica/health/health_monitor.h"
#include "cluster/replica/health/link_stalls.h"

namespace warren::lifecycle {

namespace {

constexpr Millis kHandOver = 5'000;  // the longest that a stop waits for the others
constexpr Millis kHandOverLook = 20;
constexpr Millis kFillReport = 2'000;
constexpr Millis kDeadLetters = 1'000;
constexpr Millis kHear = 1'000;  // the longest wait for the others' first answers

bool has_stalled_link(const Member& app, raft::NodeId node) {
  return std::ranges::any_of(app.replica().health().findings(), [node](const auto& finding) {
    return replica::LinkStalls::is_stall(finding) && (finding.node == node || finding.peer == node);
  });
}

/// Whether the other members of a group would be a majority, were it not for a broken link between
/// them. Learners count too, because moving the votes to one end does not serve the other.
bool bridges_broken_link(const Member& app, const raft::Config& config) {
  using membership::Reason;
  if (!config.is_member(app.self())) return false;
  std::vector<raft::NodeId> members, failed{app.self()};
  std::size_t cut = 0;
  for (const raft::NodeId node : config.members()) {
    const membership::Standing standing = app.standings().of(node);
    if (standing.has(Reason::ram)) continue;
    members.push_back(node);
    cut += standing.has(Reason::cut) ? 1 : 0;
  }
  const raft::Config all = raft::make_config(members);
  const auto survives = [&] {
    return membership::survival(all, app.standings(), membership::Ability::answer, failed)
        .survives();
  };
  if (!survives()) return false;
  for (const raft::NodeId node : members) {
    const membership::Standing standing = app.standings().of(node);
    // A starved node also reports a cut, when it misses the heartbeats of members that hear it.
    const bool other_end_is_outside =
        standing.has(Reason::cut) && cut == 1 && !has_stalled_link(app, node);
    if (standing.has(Reason::broken_link) && !other_end_is_outside) failed.push_back(node);
  }
  return !survives();
}

std::size_t bridged_groups(const Member& app) {
  // A leader at one end drops the other end from its group when it takes this node's vote. The
  // list of members still shows that the cluster would fall apart.
  raft::Config cluster;
  for (const auto& [id, member] : app.catalogue().members()) cluster.voters.emplace_back(id);
  const bool bridges_cluster = bridges_broken_link(app, cluster);
  std::size_t count = 0;
  for (const auto& [config, groups] : app.replica().shared().memberships())
    if (bridges_cluster || bridges_broken_link(app, config)) count += groups.groups;
  return count;
}

}  // namespace

std::size_t VoteHandOver::groups_to_hand_over() const {
  const Member& app = *host_.member();
  const membership::Look look = membership::look_at(app.standings(), membership::GroupKind::queue);
  // A starting node will vote in a moment, but an outdated one may wait for a node that is down.
  const auto stays = [&](raft::NodeId node) {
    const membership::Standing standing = app.standings().of(node);
    return look(node).is_expected() && !look(node).rests &&
           !standing.has(membership::Reason::outdated) &&
           !standing.has(membership::Reason::removed);
  };
  const raft::Config metadata = app.counted().config;
  std::size_t left = 0;
  for (const auto& [config, groups] : app.replica().shared().memberships()) {
    if (std::ranges::none_of(config.members(), stays)) continue;
    // A node that abstains on queues may still vote on the metadata, so that is judged by itself.
    std::size_t votes = 0, queues = groups.groups;
    if (config == metadata && queues != 0) {
      --queues;
      const auto seen = membership::look_at(app.standings(), membership::GroupKind::metadata);
      if (membership::has_to_give(config, false, app.self(), seen)) ++votes;
    }
    if (membership::has_to_give(config, false, app.self(), look)) votes += queues;
    left += std::max<std::size_t>(votes, groups.led);
  }
  return std::max(left, bridged_groups(app));
}

std::size_t VoteHandOver::votes_to_give() const {
  const Member* app = host_.member();
  if (app == nullptr) return 0;
  const raft::NodeId self = app->self();
  const membership::Counted now = host_.counted();
  const auto seen = membership::look_at(app->standings(), membership::GroupKind::metadata);
  const std::size_t of_metadata =
      membership::has_to_give(now.config, now.changing, self, seen) ? 1 : 0;
  return std::max(of_metadata + app->queue_votes_to_give(), bridged_groups(*app));
}

/// The other nodes are told in the same way as for maintenance, and their leaders then remove this
/// node's votes (reconcile.h).
void VoteHandOver::start(std::function<void()> done) {
  Member* app = host_.member();
  if (!app_started_ || app == nullptr || env_.state().ram) return done();
  app->rest();
  // The rest of a stop needs time, too.
  const Millis last = host_.now() + host_.options().stop_timeout_ms * 4 / 5;
  // If two nodes stop at the same time, at least one of them learns that here, and hands its votes
  // to the remaining nodes.
  tell_members_(kHear, [this, last, done = std::move(done)] {
    await_dead_letters(limit_of(kDeadLetters, 4, last), [this, last, done] {
      await_next_leaders(limit_of(kHandOver, 6, last),
                         [this, last, done] { hand_votes_over(last, done); });
    });
  });
}

Millis VoteHandOver::limit_of(Millis ms, int syncs, Millis last) const {
  const Member* app = host_.member();
  const Millis least = host_.now() + ms;
  if (app == nullptr) return least;
  return std::max(least, std::min(least + app->syncs_ms(syncs), last));
}

/// Waits for the dead letters and delayed messages in flight, which the next leaders would
/// otherwise send again.
void VoteHandOver::await_dead_letters(Millis until, std::function<void()> done) {
  Member* app = host_.member();
  if (app == nullptr || app->dead_letters_under_way() == 0 || host_.now() >= until) return done();
  env_.after(kHandOverLook,
             [this, until, done = std::move(done)] { await_dead_letters(until, done); });
}

/// Waits for the leadership transfers. Without them, this node's queues would stall until the
/// others detect that it is gone.
void VoteHandOver::await_next_leaders(Millis until, std::function<void()> done) {
  Member* app = host_.member();
  if (app == nullptr) return done();
  if (!app->hand_leaders_over({}) || host_.now() >= until) return done();
  env_.after(kHandOverLook,
             [this, until, done = std::move(done)] { await_next_leaders(until, done); });
}

/// A queue gets another copy only through a change of the metadata.
std::size_t VoteHandOver::copies_to_fill() const {
  const Member* app = host_.member();
  return app == nullptr || app->without_majority_ms() > kHear ? 0 : app->copies_to_fill();
}

void VoteHandOver::hand_votes_over(Millis last, std::function<void()> done) {
  if (votes_to_give() == 0 && copies_to_fill() == 0) return done();
  about_to_rest([this, last, done = std::move(done)](const Result<void>& put) {
    if (!put) env_.warn("this node keeps its vote: " + put.error().text);
    tell_members_(kHandOver, [] {});
    await_handed_over(limit_of(kHandOver, 20, last), last, done);
  });
}

void VoteHandOver::about_to_rest(Completion done) {
  const Member* app = host_.member();
  const bool on_disc = env_.state().rested && app != nullptr &&
                       app->standings().of(app->self()).has(membership::Reason::maintenance);
  if (on_disc || env_.state().ram || env_.state().alone()) return done({});
  membership::LocalState state = env_.state();
  state.rested = true;
  host_.put_state_soon(std::move(state), std::move(done));
}

/// This node counts as a voter again only when the group confirms it, because its own view of the
/// membership may be stale.
void VoteHandOver::tick() {
  Member* app = host_.member();
  if (!env_.state().rested || checks_vote_ || app == nullptr) return;
  const auto counts = [this] {
    const Member* app = host_.member();
    const membership::Counted now = host_.counted();
    // A pending write of the state file may belong to a drain that is about to begin.
    return app != nullptr && !host_.is_writing_state() && !now.changing &&
           now.config.is_voter(app->self()) && !app->is_resting();
  };
  if (!counts()) return;
  checks_vote_ = true;
  std::weak_ptr<char> alive = alive_;
  app->replica().read(kMetadataGroup, [this, alive, counts](const Result<raft::Index>& read) {
    host_.scheduler().defer([this, alive, counts, ok = read.has_value()] {
      if (alive.expired()) return;
      checks_vote_ = false;
      if (!ok || !counts()) return;
      membership::LocalState state = env_.state();
      state.rested = false;
      state.rested_copies = true;  // TwoNodeFailover checks them.
      host_.put_state_soon(std::move(state), [this](const Result<void>& put) {
        if (!put) env_.warn(put.error().text);
      });
    });
  });
}

void VoteHandOver::await_handed_over(Millis until, Millis last, std::function<void()> done) {
  const std::size_t left = votes_to_give();
  const std::size_t unfilled = copies_to_fill();
  if (left == 0 && unfilled == 0) {
    env_.say("the other nodes have taken over the votes of this node");
    return done();
  }
  const Member* app = host_.member();
  // The stop would lose the messages that are not logged yet.
  if (app->is_logging_backlogs()) until = std::max(until, last);
  if (unfilled != 0) {
    until = std::max(until, std::min(host_.now() + kHandOver, last));
    if (host_.now() >= until) {
      env_.warn(
          fmt::format("stops before other nodes have complete copies of {} queues", unfilled));
    } else if (host_.now() >= report_at_) {
      report_at_ = host_.now() + kFillReport;
      env_.say(fmt::format("the stop waits up to {} s until other nodes have copies of {} queues",
                           (last - host_.now()) / 1000, unfilled));
    }
  }
  if (host_.now() >= until) {
    if (left != 0)
      env_.warn(fmt::format(
          "stops with {} votes that the other nodes did not take over in time: they may "
          "have no majority until this node is back",
          left));
    return done();
  }
  // The news is repeated, because an answer from before this node began resting may have reached a
  // peer after it.
  constexpr Millis kTellAgain = 500;
  const Millis rest = until - host_.now();
  // Each count visits all queues, so many queues are counted less often.
  constexpr std::size_t kQueuesPerMs = 250;
  std::size_t queues = 0;
  for (const auto& [config, groups] : app->replica().shared().memberships())
    queues += groups.groups;
  // Filling a copy can take minutes, and its count costs more than that of the votes.
  constexpr Millis kSlowerWhileFilling = 10, kFillLookMax = 1'000;
  const Millis look = std::max(kHandOverLook, static_cast<Millis>(queues / kQueuesPerMs));
  const Millis pause =
      unfilled == 0 ? look : std::max(look, std::min(look * kSlowerWhileFilling, kFillLookMax));
  if (rest / kTellAgain != (rest + pause) / kTellAgain) tell_members_(kTellAgain, [] {});
  env_.after(pause,
             [this, until, last, done = std::move(done)] { await_handed_over(until, last, done); });
}

}  // namespace warren::lifecycle

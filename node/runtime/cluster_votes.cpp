// The cluster service and votes: whose are needed, handing this node's over before it stops, going
// on without the other of two.

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/membership/survivor.h"
#include "node/runtime/cluster_service.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr Millis kHandOver = 5'000;  // the longest that a stop waits for the others
constexpr Millis kHandOverLook = 20;
constexpr Millis kDeadLetters = 1'000;
constexpr Millis kHear = 1'000;  // the longest that it waits for what the others say first

/// A vote does not prove that a copy is complete: a new copy may have one while it is filled.
bool another_voter_is_complete(const raft::Core& core) {
  const raft::Config& config = core.config();
  if (!config.is_voter(core.self())) return true;
  if (core.role() != raft::Role::leader)
    return core.leader() != raft::kNoNode || config.voters.size() > 2;
  const raft::Index needed = core.effective() ? core.commit_index() : core.log().last_index();
  return std::ranges::any_of(config.voters, [&](raft::NodeId voter) {
    const raft::Progress* progress = core.progress(voter);
    return progress != nullptr && progress->match() >= needed;
  });
}

}  // namespace

membership::Reachability ClusterService::look(raft::NodeId node) const {
  const App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr) return {};
  const bool connected =
      node == app->group()->self() || (net_->up(node) && !app->group()->suspected(node));
  const auto* member = app->broker().catalogue().find_member(node.value);
  return {connected, false, app->rests(node) || (member != nullptr && member->ram)};
}

// ---- whose votes are needed ---------------------------------------------------------------------

Result<void> ClusterService::keeps_majority(const std::vector<raft::NodeId>& voters,
                                            std::uint64_t leaving, const std::string& whose) const {
  // Nobody stays: whether the last copy may go is decided where the change is carried out.
  if (voters.size() == 1) return {};
  const App& app = *node_.member_app();
  const raft::NodeId self = app.group()->self();
  const auto seen = [this](raft::NodeId node) { return look(node); };
  if (!membership::would_stop(voters, raft::NodeId(leaving), self, seen)) return {};
  std::string away;
  for (const raft::NodeId voter : voters)
    if (voter != self && voter.value != leaving && !look(voter).connected)
      away += (away.empty() ? "" : ", ") + app.member_name(voter.value);
  return make_error(
      Errc::unavailable,
      fmt::format("no_majority_left: without {} {} would have no majority, as {} does not answer. "
                  "Start that "
                  "first; or, if it never comes back: rabbitmqctl forget_cluster_node",
                  app.member_name(leaving), whose, away));
}

Result<void> ClusterService::may_lose_copy(const metadata::QueueDef& queue,
                                           std::uint64_t member) const {
  if (!queue.still_has_copy(member)) return {};
  const raft::Core* core = node_.member_app()->group()->replica().core(queue.uid);
  std::vector<raft::NodeId> voters;
  if (core != nullptr && !core->config().voters.empty()) {
    voters = core->config().voters;
  } else {  // no copy here: as it is to be
    for (const std::uint64_t id : queue.replicas) voters.push_back(raft::NodeId(id));
  }
  return keeps_majority(voters, member,
                        fmt::format("queue '{}' in vhost '{}'", queue.name, queue.vhost));
}

Result<void> ClusterService::may_go(std::uint64_t member) const {
  const App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr || member == 0) return {};
  if (auto may = keeps_majority(counted().config.voters, member, "the cluster's metadata"); !may)
    return may;
  Result<void> may;
  for (const auto& [vhost, entry] : app->broker().catalogue().vhosts())
    entry.each_queue([&](const metadata::QueueDef& queue) {
      if (may) may = may_lose_copy(queue, member);
    });
  return may;
}

/// Only the node that leaves knows all groups in which it votes. A queue that is to have no other
/// copy goes with it.
Result<void> ClusterService::queues_go_on() const {
  const App& app = *node_.member_app();
  const raft::NodeId self = app.group()->self();
  const auto seen = [this](raft::NodeId node) { return look(node); };
  for (const storage::GroupUid uid : app.group()->replica().groups()) {
    const auto* def = app.broker().catalogue().find_queue(uid);
    if (def == nullptr) continue;
    const raft::Core& core = *app.group()->replica().core(uid);
    if (membership::goes_on_without(core.config(), self, seen) && another_voter_is_complete(core))
      continue;
    if (def->copies <= 1 && def->replicas == std::vector{self.value} && def->leaving.empty())
      continue;
    return make_error(
        Errc::unavailable,
        fmt::format("no_majority_left: without {} queue '{}' in vhost '{}' would have no majority, "
                    "and could lose confirmed messages: its other copies are down or not up to "
                    "date. Start this node and theirs, and try again later; or delete the queue",
                    self_name(), def->name, def->vhost));
  }
  return {};
}

// ---- handing votes over -------------------------------------------------------------------------

/// Of this node, which rests: the metadata's, and those of queues.
std::size_t ClusterService::votes_to_give() const {
  const App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr) return 0;
  const raft::NodeId self = app->group()->self();
  const membership::Counted now = counted();
  const auto seen = [&](raft::NodeId node) {
    membership::Reachability there = look(node);
    // A node that starts again is connected before it takes part, and needs this node's vote then.
    const bool comes_back = !now.config.is_voter(node) && net_->up(node);
    there.connected = there.connected || comes_back;
    return there;
  };
  return (membership::has_to_give(now.config, now.changing, self, seen) ? 1 : 0) +
         app->queue_groups().votes_to_give();
}

/// The others hear of it as they hear of maintenance, and their leaders take the votes
/// (reconcile.h).
void ClusterService::hand_over(std::function<void()> done) {
  App* app = node_.member_app();
  if (!ticking_ || app == nullptr || state().ram) return done();
  app->rest();
  // The rest of a stop needs time, too.
  const Millis last = node_.loop().steady_ms() + node_.settings().cluster.stop_timeout_ms * 4 / 5;
  // Of two nodes that stop at the same time one at least hears so here, and hands its votes to
  // those who stay.
  tell_members(kHear, [this, last, done = std::move(done)] {
    await_dead_letters(limit_of(kDeadLetters, 4, last), [this, last, done] {
      await_next_leaders(limit_of(kHandOver, 6, last),
                         [this, last, done] { hand_votes_over(last, done); });
    });
  });
}

Millis ClusterService::limit_of(Millis ms, int syncs, Millis last) const {
  const App* app = node_.member_app();
  const Millis least = node_.loop().steady_ms() + ms;
  if (app == nullptr || app->group() == nullptr) return least;
  return std::max(least, std::min(least + app->queue_groups().syncs_ms(syncs), last));
}

/// Else the next leaders send again those that are kept, and delayed messages.
void ClusterService::await_dead_letters(Millis until, std::function<void()> done) {
  App* app = node_.member_app();
  if (app == nullptr || app->broker().queues().dead_letters().under_way() == 0 ||
      node_.loop().steady_ms() >= until)
    return done();
  after(kHandOverLook, [this, until, done = std::move(done)] { await_dead_letters(until, done); });
}

/// Else the queues of this node wait until the others have found out that it is gone.
void ClusterService::await_next_leaders(Millis until, std::function<void()> done) {
  App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr) return done();
  if (!app->queue_groups().hand_leaders_over() || node_.loop().steady_ms() >= until) return done();
  after(kHandOverLook, [this, until, done = std::move(done)] { await_next_leaders(until, done); });
}

void ClusterService::hand_votes_over(Millis last, std::function<void()> done) {
  if (votes_to_give() == 0) return done();
  about_to_rest([this, last, done = std::move(done)](const Result<void>& put) {
    if (!put) warn("this node keeps its vote: " + put.error().text);
    tell_members(kHandOver, [] {});
    await_handed_over(limit_of(kHandOver, 20, last), done);
  });
}

void ClusterService::about_to_rest(std::function<void(const Result<void>&)> done) {
  const App* app = node_.member_app();
  const bool on_disc = state().rested && app != nullptr && app->draining();
  if (on_disc || state().ram || state().alone()) return done({});
  membership::LocalState state = this->state();
  state.rested = true;
  node_.put_local_state_soon(std::move(state), std::move(done));
}

/// This node counts again when the group says so: its own view of the membership may be old.
void ClusterService::watch_vote() {
  App* app = node_.member_app();
  if (!state().rested || checks_vote_ || app == nullptr || app->group() == nullptr) return;
  const auto counts = [this] {
    const App* app = node_.member_app();
    const membership::Counted now = counted();
    // A write under way may be that of a drain which is about to begin.
    return app != nullptr && !node_.state_writer().busy() && !now.changing &&
           now.config.is_voter(app->group()->self()) && !app->rests(app->group()->self());
  };
  if (!counts()) return;
  checks_vote_ = true;
  std::weak_ptr<char> alive = alive_;
  app->group()->replica().read(
      kMetadataGroup, [this, alive, counts](const Result<raft::Index>& read) {
        node_.loop().post([this, alive, counts, ok = read.has_value()] {
          if (alive.expired()) return;
          checks_vote_ = false;
          if (!ok || !counts()) return;
          membership::LocalState state = this->state();
          state.rested = false;
          node_.put_local_state_soon(std::move(state), [this](const Result<void>& put) {
            if (!put) warn(put.error().text);
          });
        });
      });
}

void ClusterService::await_handed_over(Millis until, std::function<void()> done) {
  const std::size_t left = votes_to_give();
  if (left == 0) {
    say("the other nodes have taken over the votes of this node");
    return done();
  }
  if (node_.loop().steady_ms() >= until) {
    warn(
        fmt::format("stops with {} votes that the other nodes did not take over in time: they may "
                    "have no majority until this node is back",
                    left));
    return done();
  }
  // An answer from before this node rested may have come to somebody behind the news that it does.
  constexpr Millis kTellAgain = 500;
  const Millis rest = until - node_.loop().steady_ms();
  if (rest / kTellAgain != (rest + kHandOverLook) / kTellAgain) tell_members(kTellAgain, [] {});
  after(kHandOverLook, [this, until, done = std::move(done)] { await_handed_over(until, done); });
}

// ---- the other one of two is lost ---------------------------------------------------------------

namespace {

struct QueuesOfLost {
  std::size_t go_on{0}, stay_down{0};
};

/// Queues that had a copy on `other`: this node may lead those in whose groups it has a vote.
QueuesOfLost queues_of_lost(const metadata::Catalogue& catalogue,
                            const replica::ReplicaNode& replica, raft::NodeId self,
                            std::uint64_t other) {
  QueuesOfLost out;
  for (const auto& [name, vhost] : catalogue.vhosts())
    for (const auto& [queue, def] : vhost.queues) {
      if (!def->moves() || !def->has_copy(other)) continue;
      const raft::Core* core = replica.core(def->uid);
      const bool votes = core != nullptr && core->config().is_voter(self);
      ++(votes ? out.go_on : out.stay_down);
    }
  return out;
}

}  // namespace

Result<std::string> ClusterService::go_on_without(const metadata::MemberDef& other) {
  auto& replica = node_.member_app()->group()->replica();
  if (auto put = put_state(membership::gone_on(state(), new_id())); !put) return put.error();
  if (auto begun = replica.go_on_alone(kMetadataGroup); !begun) return begun.error();
  const raft::NodeId self = node_.member_app()->group()->self();
  std::size_t behind = 0;
  for (const storage::GroupUid uid : replica.groups()) {
    const raft::Config config = replica.core(uid)->config();
    const bool both = config.is_voter(raft::NodeId(other.id)) && config.is_voter(self);
    if (uid != kMetadataGroup && both && !replica.go_on_alone(uid)) ++behind;
  }
  if (behind > 0)
    warn(fmt::format("{} queues wait for {}: this node had not received all their messages from it",
                     behind, other.name));
  node_.loop().want_turn();
  const auto queues =
      queues_of_lost(node_.member_app()->broker().catalogue(), replica, self, other.id);
  std::string text = fmt::format(
      "{} goes on without {}, with all metadata and {} of the {} queues that have a copy there. "
      "When {} starts again, it joins by itself. If it still runs but is cut off, it must not be "
      "told to go on, too",
      self_name(), other.name, queues.go_on - std::min(queues.go_on, behind),
      queues.go_on + queues.stay_down, other.name);
  if (const std::size_t down = queues.stay_down + behind; down > 0)
    text += fmt::format(
        ". {0} queues that {1} led stay down until it is back; if it is lost for good, type "
        "'rabbitmqctl forget_cluster_node {1}', then 'rabbitmqctl force_recover --dry-run'",
        down, other.name);
  if (!node_.member_app()->broker().catalogue().has_flag("replicated_classic_queues"))
    text += fmt::format(
        ". The first release cannot join by itself: if {} still has it, upgrade that node before "
        "it starts, and keep its data directory",
        other.name);
  warn(text);
  return text;
}

void ClusterService::go_on_alone(std::function<void(Result<std::string>)> done) {
  const auto may = [this]() -> Result<metadata::MemberDef> {
    const App* app = node_.member_app();
    if (app == nullptr || app->group() == nullptr)
      return make_error(Errc::unavailable, "the broker on this node is stopping");
    auto other =
        membership::may_go_on_alone(state(), self_name(), app->broker().catalogue(), counted());
    if (other && look(raft::NodeId(other->id)).connected)
      return make_error(
          Errc::conflict,
          fmt::format("cannot_go_on_alone: {} answers, so this node is not alone", other->name));
    return other;
  };
  const auto other = may();
  if (!other) return done(other.error());
  ask(other->name, "cluster_probe", {}, node_.settings().cluster.connect_timeout_ms,
      [this, may, id = other->node_id, alive = std::weak_ptr<char>(alive_),
       done = std::move(done)](Result<json::value> answer) {
        if (alive.expired()) return;
        const auto view = answer ? membership::view_from_json(*answer)
                                 : Result<membership::NodeView>(answer.error());
        const auto other = may();
        if (!other) return done(other.error());
        if (view && view->node_id == id)
          return done(
              make_error(Errc::conflict,
                         fmt::format("cannot_go_on_alone: {0} answers, but its broker is stopped "
                                     "or starting: 'rabbitmqctl -n {0} start_app'",
                                     other->name)));
        done(go_on_without(*other));
      });
}

/// By itself only where people chose it beforehand: two that are cut off from each other would both
/// do it.
void ClusterService::watch_other() {
  constexpr int kAfter = 5;  // times the silence after which a node is held for dead
  constexpr Millis kAskAgain = 10'000;
  const App* app = node_.app();
  if (goes_on_ || app == nullptr) return;
  const bool whole = absent_.empty() || app->group()->without_majority_ms() > 0;
  if (!state().formerly.empty() &&
      !whole) {  // the absent node may have gone on, too: it is refused, and people must hear why
    goes_on_ = true;
    operations_.ask_for_members({}, [](const auto&) {});
    return after(kAskAgain, [this] { goes_on_ = false; });
  }
  if (node_.settings().cluster.partition_handling != "autoheal") return;
  if (app->group()->without_majority_ms() < kAfter * node_.settings().cluster.suspect_max_ms)
    return;
  if (!membership::may_go_on_alone(state(), self_name(), app->broker().catalogue(), counted()))
    return;
  goes_on_ = true;
  go_on_alone([this](const Result<std::string>& gone) {
    if (!gone) say("cluster_partition_handling = autoheal: " + gone.error().text);
    after(node_.settings().cluster.suspect_max_ms, [this] { goes_on_ = false; });
  });
}

}  // namespace warren::server

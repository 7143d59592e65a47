#include "node/runtime/vote_hand_over.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/membership/votes.h"
#include "cluster/transport/peers/peer_net.h"
#include "node/app/app.h"
#include "node/app/maintenance.h"
#include "node/runtime/node.h"
#include "node/runtime/peer_status.h"
#include "node/runtime/quorum_checks.h"

namespace warren::server {

namespace {

constexpr Millis kHandOver = 5'000;  // the longest that a stop waits for the others
constexpr Millis kHandOverLook = 20;
constexpr Millis kDeadLetters = 1'000;
constexpr Millis kHear = 1'000;  // the longest wait for the others' first answers

}  // namespace

/// The number of votes that this resting node still has to hand over, in the metadata group and in
/// queue groups.
std::size_t VoteHandOver::votes_to_give() const {
  const App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr) return 0;
  const raft::NodeId self = app->group()->self();
  const membership::Counted now = counted_members(node_);
  const auto seen = [&](raft::NodeId node) {
    membership::Reachability there = reachability_of(node_, node);
    // A node that starts again is connected before it takes part, and needs this node's vote then.
    const bool comes_back = !now.config.is_voter(node) && net_.up(node);
    there.connected = there.connected || comes_back;
    return there;
  };
  return (membership::has_to_give(now.config, now.changing, self, seen) ? 1 : 0) +
         app->queue_groups().votes_to_give();
}

/// The other nodes are told in the same way as for maintenance, and their leaders then remove this
/// node's votes (reconcile.h).
void VoteHandOver::start(std::function<void()> done) {
  App* app = node_.member_app();
  if (!app_started_ || app == nullptr || env_.state().ram) return done();
  app->maintenance().rest();
  // The rest of a stop needs time, too.
  const Millis last = node_.loop().steady_ms() + node_.settings().cluster.stop_timeout_ms * 4 / 5;
  // If two nodes stop at the same time, at least one of them learns that here, and hands its votes
  // to the remaining nodes.
  status_.tell_members(kHear, [this, last, done = std::move(done)] {
    await_dead_letters(limit_of(kDeadLetters, 4, last), [this, last, done] {
      await_next_leaders(limit_of(kHandOver, 6, last),
                         [this, last, done] { hand_votes_over(last, done); });
    });
  });
}

Millis VoteHandOver::limit_of(Millis ms, int syncs, Millis last) const {
  const App* app = node_.member_app();
  const Millis least = node_.loop().steady_ms() + ms;
  if (app == nullptr || app->group() == nullptr) return least;
  return std::max(least, std::min(least + app->queue_groups().syncs_ms(syncs), last));
}

/// Waits for the dead letters and delayed messages in flight, which the next leaders would
/// otherwise send again.
void VoteHandOver::await_dead_letters(Millis until, std::function<void()> done) {
  App* app = node_.member_app();
  if (app == nullptr || app->broker().queues().dead_letters().under_way() == 0 ||
      node_.loop().steady_ms() >= until)
    return done();
  env_.after(kHandOverLook,
             [this, until, done = std::move(done)] { await_dead_letters(until, done); });
}

/// Waits for the leadership transfers. Without them, this node's queues would stall until the
/// others detect that it is gone.
void VoteHandOver::await_next_leaders(Millis until, std::function<void()> done) {
  App* app = node_.member_app();
  if (app == nullptr || app->group() == nullptr) return done();
  if (!app->queue_groups().hand_leaders_over() || node_.loop().steady_ms() >= until) return done();
  env_.after(kHandOverLook,
             [this, until, done = std::move(done)] { await_next_leaders(until, done); });
}

void VoteHandOver::hand_votes_over(Millis last, std::function<void()> done) {
  if (votes_to_give() == 0) return done();
  about_to_rest([this, last, done = std::move(done)](const Result<void>& put) {
    if (!put) env_.warn("this node keeps its vote: " + put.error().text);
    status_.tell_members(kHandOver, [] {});
    await_handed_over(limit_of(kHandOver, 20, last), done);
  });
}

void VoteHandOver::about_to_rest(std::function<void(const Result<void>&)> done) {
  const App* app = node_.member_app();
  const bool on_disc = env_.state().rested && app != nullptr && app->maintenance().draining();
  if (on_disc || env_.state().ram || env_.state().alone()) return done({});
  membership::LocalState state = env_.state();
  state.rested = true;
  node_.put_local_state_soon(std::move(state), std::move(done));
}

/// This node counts as a voter again only when the group confirms it, because its own view of the
/// membership may be stale.
void VoteHandOver::tick() {
  App* app = node_.member_app();
  if (!env_.state().rested || checks_vote_ || app == nullptr || app->group() == nullptr) return;
  const auto counts = [this] {
    const App* app = node_.member_app();
    const membership::Counted now = counted_members(node_);
    // A pending write of the state file may belong to a drain that is about to begin.
    return app != nullptr && !node_.state_writer().busy() && !now.changing &&
           now.config.is_voter(app->group()->self()) &&
           !app->maintenance().rests(app->group()->self());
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
          membership::LocalState state = env_.state();
          state.rested = false;
          state.rested_copies = true;  // TwoNodeFailover checks them.
          node_.put_local_state_soon(std::move(state), [this](const Result<void>& put) {
            if (!put) env_.warn(put.error().text);
          });
        });
      });
}

void VoteHandOver::await_handed_over(Millis until, std::function<void()> done) {
  const std::size_t left = votes_to_give();
  if (left == 0) {
    env_.say("the other nodes have taken over the votes of this node");
    return done();
  }
  if (node_.loop().steady_ms() >= until) {
    env_.warn(
        fmt::format("stops with {} votes that the other nodes did not take over in time: they may "
                    "have no majority until this node is back",
                    left));
    return done();
  }
  // The news is repeated, because an answer from before this node began resting may have reached a
  // peer after it.
  constexpr Millis kTellAgain = 500;
  const Millis rest = until - node_.loop().steady_ms();
  // Each count visits all queues, so many queues are counted less often.
  constexpr std::size_t kQueuesPerMs = 250;
  const App* app = node_.member_app();
  const std::size_t queues = app == nullptr ? 0 : app->broker().queues().replicated_count();
  const Millis pause = std::max(kHandOverLook, static_cast<Millis>(queues / kQueuesPerMs));
  if (rest / kTellAgain != (rest + pause) / kTellAgain) status_.tell_members(kTellAgain, [] {});
  env_.after(pause, [this, until, done = std::move(done)] { await_handed_over(until, done); });
}

}  // namespace warren::server

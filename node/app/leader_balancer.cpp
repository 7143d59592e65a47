#include "node/app/leader_balancer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "cluster/metadata/walk.h"
#include "cluster/replica/health/health_monitor.h"
#include "node/app/app.h"
#include "node/app/maintenance.h"
#include "node/net/loop.h"
#include "node/queues/logs/group_members.h"

namespace warren::server {
namespace {

constexpr Millis kLookEvery = 10'000;
constexpr std::size_t kMovesAtOnce = 8;  // per tick, so that other queues are served in between
constexpr std::size_t kQueuesAtOnce = 64;

}  // namespace

bool LeaderBalancer::is_calm() const {
  const auto& members = app_.broker().catalogue().members();
  return members.size() > 1 &&
         std::all_of(members.begin(), members.end(), [this](const auto& member) {
           return app_.group()->standings().can(member.first, membership::Ability::lead);
         });
}

/// Whether a node has a slow disc. Such a node would hand back the leaderships that it gets.
bool LeaderBalancer::has_slow_disc() const {
  return std::ranges::any_of(app_.broker().catalogue().members(), [this](const auto& member) {
    return app_.group()->replica().health().has_stalled(raft::NodeId(member.first));
  });
}

/// Whether a node has gained or lost so many replicas that its fair share of leaders may have
/// changed.
bool LeaderBalancer::copies_moved() const {
  const auto& now = app_.broker().catalogue().queue_shares().copies();
  const auto differs = [](const auto& some, const auto& others) {
    return std::any_of(some.begin(), some.end(), [&others](const auto& entry) {
      const auto found = others.find(entry.first);
      const std::size_t other = found == others.end() ? 0 : found->second;
      return entry.second > other + 2 + entry.second / 5;
    });
  };
  return differs(now, copies_) || differs(copies_, now);
}

void LeaderBalancer::tick() {
  const std::int64_t after = app_.settings().queues.rebalance_after_ms;
  const Millis now = app_.steady_ms();
  if (after == config::kInfinity || !is_calm()) {
    calm_since_ = 0;
    even_ = false;
    moves_.clear();
    return;
  }
  if (calm_since_ == 0) calm_since_ = now;
  if (now - calm_since_ < after) return;
  if (has_slow_disc()) return moves_.clear();
  if (!moves_.empty()) return hand_over_some();
  if (even_ && !copies_moved()) return;
  even_ = false;
  // Replicas are balanced first, because only a node with a replica can lead.
  if (looking_ || app_.queue_groups().members().even_out() || now < look_at_) return;
  look_at_ = now + kLookEvery;
  copies_ = app_.broker().catalogue().queue_shares().copies();
  look();
}

void LeaderBalancer::look() {
  looking_ = true;
  // A deque is used because a growing vector would be copied whole on the event loop.
  auto led = std::make_shared<std::deque<broker::LedQueue>>();
  loop_.background_tasks().add("lead_spread", [this, led = std::move(led), life = app_.life(),
                                               walk =
                                                   metadata::VhostWalk<>(app_.broker().catalogue()),
                                               delays = metadata::VhostWalk<>(
                                                   app_.broker().catalogue())]() mutable {
    if (life.expired()) return false;
    const auto& broker = app_.broker();
    const auto look_at = [&](const auto&, const auto& def) {
      const std::uint64_t leader = def.moves() ? broker.queues().leader_of(def.uid) : 0;
      // In a classic queue with two replicas, one has no vote.
      const bool may_move = !queue_logs::has_one_vote(def, broker.catalogue());
      if (leader != 0)
        led->push_back({def.uid, leader, may_move ? def.replicas : std::vector<std::uint64_t>()});
    };
    const bool more =
        walk.some(broker.catalogue(), &metadata::Vhost::queues, kQueuesAtOnce, look_at) ||
        delays.some(broker.catalogue(), &metadata::Vhost::delays, kQueuesAtOnce, look_at);
    if (more) return true;
    choose(std::move(led));
    return false;
  });
}

/// Counts the leaders, chooses the moves and frees the list on a background thread.
void LeaderBalancer::choose(std::shared_ptr<std::deque<broker::LedQueue>> led) {
  loop_.background().run(
      [this, led = std::move(led), self = app_.group()->self().value, life = app_.life()] {
        const std::vector<broker::LedQueue> queues(std::make_move_iterator(led->begin()),
                                                   std::make_move_iterator(led->end()));
        auto moves = broker::is_lopsided(queues) ? broker::even_out(queues)
                                                 : std::vector<broker::LeadMove>();
        const bool even = moves.empty();
        std::erase_if(moves, [&](const auto& move) { return move.from != self; });
        return [this, life, even, moves = std::move(moves)]() mutable {
          if (life.expired()) return;
          looking_ = false;
          even_ = even;
          moves_ = std::move(moves);
          if (!moves_.empty())
            app_.broker().log().info(LogArea::queue,
                                     "this node hands {} queues over to nodes that lead fewer",
                                     moves_.size());
        };
      });
}

void LeaderBalancer::hand_over_some() {
  // Among thousands of queues more leaders move in each tick, as far as the last ones have arrived.
  constexpr std::size_t kQueuesPerMove = 50, kMost = 256;
  const broker::Queues& queues = app_.broker().queues();
  const std::size_t most =
      std::clamp(queues.replicated_count() / kQueuesPerMove, kMovesAtOnce, kMost);
  std::erase_if(moving_, [&](const broker::LeadMove& move) {
    const raft::Core* core = app_.group()->replica().core(move.uid);
    return core == nullptr ||
           (core->transferee() == raft::kNoNode && !queues.leaderless().contains(move.uid));
  });
  while (moving_.size() < most && !moves_.empty()) {
    (void)app_.queue_groups().hand_over(moves_.back().uid, raft::NodeId(moves_.back().to));
    moving_.push_back(moves_.back());
    moves_.pop_back();
  }
  loop_.want_turn();
}

}  // namespace warren::server

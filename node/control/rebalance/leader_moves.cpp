#include "node/control/rebalance/leader_moves.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "node/app/app.h"
#include "node/app/maintenance.h"
#include "node/runtime/cluster_service.h"

namespace warren::server {

namespace {

class LeaderMoves : public std::enable_shared_from_this<LeaderMoves> {
 public:
  LeaderMoves(AdminCall call, std::vector<broker::LeadMove> moves,
              std::function<void(std::size_t)> then)
      : call_(std::move(call)), waiting_(std::move(moves)), then_(std::move(then)) {}

  void poll() {
    if (!call_.goes_on()) return;
    const Millis patience =
        call_.within(2 * (kPatienceMs + call_.app->queue_groups().syncs_ms(10)));
    const Millis polls = std::max<Millis>(2, patience / 2 / kPollMs);
    for (Transfer& transfer : std::exchange(under_way_, {}))
      if (!has_ended(transfer, polls)) under_way_.push_back(transfer);
    send_requests();
    if (under_way_.empty() && waiting_.empty()) return then_(failed_);
    later(call_.node, call_.sink, kPollMs, [self = shared_from_this()] { self->poll(); });
  }

 private:
  static constexpr std::size_t kWindow = 256;
  static constexpr std::size_t kCallsAtOnce = 32;  // the leaders' nodes have other calls to answer
  /// A node gets no further leaders after this many failures in a row.
  static constexpr std::size_t kFailuresMost = 2 * kWindow;
  static constexpr Millis kPollMs = 20, kPatienceMs = 5'000;

  struct Transfer {
    broker::LeadMove move;
    Millis polls{0};
  };

  bool has_arrived(const broker::LeadMove& move) const {
    return call_.broker().queues().leader_of(move.uid) == move.to ||
           call_.broker().catalogue().find_queue(move.uid) == nullptr;
  }

  /// Repeats the request once, because a leader abandons a transfer that takes too long.
  bool has_ended(Transfer& transfer, Millis most_polls) {
    if (has_arrived(transfer.move)) {
      failures_[transfer.move.to] = 0;
      return true;
    }
    if (++transfer.polls == most_polls / 2) repeats_.push_back(transfer.move);
    if (transfer.polls < most_polls) return false;
    ++failures_[transfer.move.to];
    ++failed_;
    return true;
  }

  /// A move enters the window only when its request can be sent, since its time runs from then on.
  void send_requests() {
    while (calls_ < kCallsAtOnce && !repeats_.empty()) {
      const broker::LeadMove move = repeats_.front();
      repeats_.pop_front();
      if (!has_arrived(move)) request(move);
    }
    while (calls_ < kCallsAtOnce && under_way_.size() < kWindow && !waiting_.empty()) {
      const broker::LeadMove move = waiting_.back();
      waiting_.pop_back();
      if (failures_[move.to] >= kFailuresMost) {
        ++failed_;
        continue;
      }
      under_way_.push_back({move});
      if (!has_arrived(move)) request(move);
    }
  }

  void request(const broker::LeadMove& move) {
    const metadata::Catalogue& catalogue = call_.broker().catalogue();
    const auto* def = catalogue.find_queue(move.uid);
    const auto* from = catalogue.find_member(call_.broker().queues().leader_of(move.uid));
    const auto* heir = catalogue.find_member(move.to);
    if (def == nullptr || from == nullptr || heir == nullptr) return;
    // The node may have been drained or demoted since the plan was made.
    if (!call_.app->group()->standings().can(move.to, membership::Ability::lead)) return;
    if (raft::NodeId(from->id) == call_.app->group()->self()) {
      (void)call_.app->queue_groups().hand_over(move.uid, raft::NodeId(move.to));
      return call_.node.loop().want_turn();
    }
    ++calls_;
    call_.node.cluster().ask_members(
        {from->name}, "transfer_leadership",
        {{"vhost", def->vhost}, {"name", def->name}, {"node", heir->name}}, kPatienceMs,
        [weak = weak_from_this()](const std::vector<transport::NodeAnswer>&) {
          const auto self = weak.lock();
          if (!self) return;
          --self->calls_;
          if (self->call_.app_runs()) self->send_requests();
        });
  }

  const AdminCall call_;
  std::vector<broker::LeadMove> waiting_;
  std::vector<Transfer> under_way_;
  std::deque<broker::LeadMove> repeats_;           ///< to be requested again
  std::map<std::uint64_t, std::size_t> failures_;  ///< in a row, by the node that was to lead
  std::size_t calls_{0}, failed_{0};
  const std::function<void(std::size_t)> then_;
};

}  // namespace

void move_leaders(const AdminCall& call, std::vector<broker::LeadMove> moves,
                  std::function<void(std::size_t failed)> then) {
  std::make_shared<LeaderMoves>(call, std::move(moves), std::move(then))->poll();
}

}  // namespace warren::server

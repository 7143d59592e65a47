#include "node/control/rebalance/leader_moves.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "node/app/app.h"
#include "node/queues/logs/queue_groups.h"
#include "node/runtime/cluster_service.h"

namespace warren::server {

namespace {

class LeaderMoves : public std::enable_shared_from_this<LeaderMoves> {
 public:
  /// A named move ends with its leader's refusal, and its time runs by the clock. The moves of a
  /// plan get a second try, and their time is counted in polls.
  enum class Origin : std::uint8_t { named, planned };
  struct Outcome {
    std::size_t failed{0};
    std::optional<Error> refusal;
  };

  LeaderMoves(AdminCall call, Origin origin, std::vector<placement::Move> moves,
              std::function<void(const Outcome&)> then)
      : call_(std::move(call)),
        origin_(origin),
        waiting_(std::move(moves)),
        then_(std::move(then)) {}

  void poll() {
    if (!call_.goes_on()) return;
    const Millis now = call_.node.loop().steady_ms(), limit = time_limit();
    const Millis elapsed = now - std::exchange(polled_at_, now);
    for (Transfer& transfer : std::exchange(under_way_, {})) {
      transfer.age += origin_ == Origin::named ? elapsed : kPollMs;
      if (!has_ended(transfer, limit)) under_way_.push_back(transfer);
    }
    send_requests();
    if (outcome_.refusal || (under_way_.empty() && waiting_.empty())) return then_(outcome_);
    later(call_.node, call_.sink, kPollMs, [self = shared_from_this()] { self->poll(); });
  }

 private:
  static constexpr std::size_t kWindow = 256;
  static constexpr std::size_t kCallsAtOnce = 32;  // the leaders' nodes have other calls to answer
  /// A node gets no further leaders after this many failures in a row.
  static constexpr std::size_t kFailuresMost = 2 * kWindow;
  static constexpr Millis kPollMs = 20, kPatienceMs = 5'000, kToAnswerMs = 300;

  struct Transfer {
    placement::Move move;
    Millis age{0};
    bool is_repeated{false};
  };

  Millis time_limit() const {
    const Millis patience = kPatienceMs + call_.app->queue_groups().syncs_ms(10);
    if (origin_ == Origin::named) return call_.within(patience) - kToAnswerMs;
    return std::max(2 * kPollMs, call_.within(2 * patience) / 2);
  }

  bool has_arrived(const placement::Move& move) const {
    return call_.broker().queues().leader_of(move.uid) == move.to ||
           call_.broker().catalogue().find_queue(move.uid) == nullptr;
  }

  /// Repeats the request once, because a leader abandons a transfer that takes too long.
  bool has_ended(Transfer& transfer, Millis limit) {
    if (has_arrived(transfer.move)) {
      failures_[transfer.move.to] = 0;
      return true;
    }
    if (transfer.age >= limit) {
      ++failures_[transfer.move.to];
      ++outcome_.failed;
      return true;
    }
    if (transfer.age >= limit / 2 && !std::exchange(transfer.is_repeated, true))
      repeats_.push_back(transfer);
    return false;
  }

  /// A move enters the window only when its request can be sent, since its time runs from then on.
  void send_requests() {
    if (std::exchange(is_sending_, true)) return;  // This node answers its own requests at once.
    for (; calls_ < kCallsAtOnce && !repeats_.empty(); repeats_.pop_front())
      request(repeats_.front());
    while (calls_ < kCallsAtOnce && under_way_.size() < kWindow && !waiting_.empty()) {
      const placement::Move move = waiting_.back();
      waiting_.pop_back();
      if (failures_[move.to] >= kFailuresMost)
        ++outcome_.failed;
      else
        request(under_way_.emplace_back(Transfer{move}));
    }
    is_sending_ = false;
  }

  void request(const Transfer& transfer) {
    if (has_arrived(transfer.move)) return;
    const bool is_named = origin_ == Origin::named;
    // The node may have been drained or demoted since the plan was made.
    if (!is_named &&
        !call_.app->group()->standings().can(transfer.move.to, membership::Ability::lead))
      return;
    const Millis limit =
        is_named ? call_.within(call_.node.settings().cluster.status_timeout_ms) : kPatienceMs;
    const bool must_begin = is_named && !transfer.is_repeated;
    ++calls_;
    request_transfer(call_, transfer.move, limit,
                     [weak = weak_from_this(), must_begin](const Result<void>& begun) {
                       const auto self = weak.lock();
                       if (!self) return;
                       --self->calls_;
                       if (must_begin && !begun) self->outcome_.refusal = begun.error();
                       if (self->call_.app_runs()) self->send_requests();
                     });
  }

  const AdminCall call_;
  const Origin origin_;
  std::vector<placement::Move> waiting_;
  std::vector<Transfer> under_way_;
  std::deque<Transfer> repeats_;                   ///< to be requested again
  std::map<std::uint64_t, std::size_t> failures_;  ///< in a row, by the node that was to lead
  std::size_t calls_{0};
  Millis polled_at_{0};
  bool is_sending_{false};
  Outcome outcome_;
  const std::function<void(const Outcome&)> then_;
};

}  // namespace

void request_transfer(const AdminCall& call, const placement::Move& move, Millis limit,
                      const TransferOutcome& begun) {
  const metadata::Catalogue& catalogue = call.broker().catalogue();
  const auto* def = catalogue.find_queue(move.uid);
  const auto* from = catalogue.find_member(call.broker().queues().leader_of(move.uid));
  const auto* heir = catalogue.find_member(move.to);
  if (def == nullptr || from == nullptr || heir == nullptr)
    return begun(make_error(Errc::unavailable, "the queue or its leader has gone"));
  if (raft::NodeId(from->id) == call.app->group()->self()) {
    call.node.loop().want_turn();
    return begun(call.app->queue_groups().hand_over(move.uid, raft::NodeId(move.to)));
  }
  call.node.cluster().ask_members(
      {from->name}, "transfer_leadership",
      {{"vhost", def->vhost}, {"name", def->name}, {"node", heir->name}}, limit,
      [begun](const std::vector<transport::NodeAnswer>& answers) {
        begun(answers.front().answer ? Result<void>() : answers.front().answer.error());
      });
}

void move_leader(const AdminCall& call, const placement::Move& move, const TransferOutcome& then) {
  const auto report = [call, move, then](const LeaderMoves::Outcome& outcome) {
    if (call.broker().queues().leader_of(move.uid) == move.to) return then({});
    if (outcome.refusal) return then(*outcome.refusal);
    then(
        make_error(Errc::unavailable,
                   fmt::format("node {} has not taken the lead: its copy is behind or out of reach",
                               call.app->member_name(move.to))));
  };
  std::make_shared<LeaderMoves>(call, LeaderMoves::Origin::named, std::vector{move}, report)
      ->poll();
}

void move_leaders(const AdminCall& call, std::vector<placement::Move> moves,
                  const std::function<void(std::size_t failed)>& then) {
  const auto report = [then](const LeaderMoves::Outcome& outcome) { then(outcome.failed); };
  std::make_shared<LeaderMoves>(call, LeaderMoves::Origin::planned, std::move(moves), report)
      ->poll();
}

}  // namespace warren::server

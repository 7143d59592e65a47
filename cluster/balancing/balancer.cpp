#include "cluster/balancing/balancer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/metadata/zones.h"
#include "cluster/placement/planner.h"

namespace warren::balancing {

/// One survey on its way through the background thread.
struct Balancer::Job {
  std::shared_ptr<MemoryAccount> account;
  std::shared_ptr<placement::UsageHistory> history;
  Situation situation;
  std::set<QueueId> under_way;
  MemberId to_be_emptied{0};
  MemoryCharge charge;
  placement::Survey survey;
  placement::PlanScope scope;
  std::string obstacle;
  /// Before the run, it tells of the previous survey.
  bool missed_queues{false};

  placement::Plan plan;
  bool has_unsettled_queues{false};
  std::vector<placement::NodeFigures> after_emptying;
  std::size_t queues{0}, memory_bytes{0};

  void run(Millis now, Millis least_observed_ms) {
    // Without a large queue, its nodes would seem to have room for more. Where queues are deleted
    // all the time, every second survey counts nevertheless.
    missed_queues = !history->update(survey, now, least_observed_ms) && !missed_queues;
    if (missed_queues) scope.up_to = std::min(scope.up_to, MoveReason::low_space);
    for (placement::QueueFacts& queue : survey.queues) {
      queue.is_held = situation.controls.holds.has_queue(queue.uid);
      if (under_way.contains(queue.uid)) queue.is_settled = queue.awaits_plan = false;
      if (!queue.is_settled) has_unsettled_queues = true;
    }
    plan = make_plan(survey, scope);
    if (to_be_emptied != 0) {
      for (placement::NodeFacts& node : survey.nodes)
        if (node.id == to_be_emptied) node.is_being_emptied = true;
      after_emptying = make_plan(survey, {MoveReason::emptying}).nodes;
    }
    queues = std::exchange(survey, {}).queues.size();
    memory_bytes = history->memory_bytes() + plan.moves.capacity() * sizeof(Move);
    charge.clear();
  }
};

template <class Callback>
auto Balancer::guarded(Callback callback) const {
  return [life = std::weak_ptr(life_), callback = std::move(callback)](auto... arguments) {
    if (!life.expired()) callback(std::move(arguments)...);
  };
}

Balancer::Balancer(Links links)
    : links_(std::move(links)),
      history_(std::make_shared<placement::UsageHistory>()),
      schedule_(discs_, links_.leader_of) {}

Balancer::~Balancer() {
  for (const Emptying& emptying : emptyings_)
    emptying.done(make_error(Errc::unavailable,
                             "the leader of the metadata has changed; repeat the command"));
}

Balancer::Situation Balancer::situation() const {
  Situation now{links_.calm.conditions(), read_controls(links_.catalogue())};
  now.controls.holds.expire(links_.clock.wall_ms(), links_.options.hold_ms);
  return now;
}

bool Balancer::is_plan_current() const { return last_ && last_->situation == situation(); }

void Balancer::tick() {
  const Millis now = links_.clock.steady_ms();
  forget_former_members();
  schedule_.review(now);
  const bool has_finished = last_ && last_->has_moves && schedule_.moves_left() == 0;
  // After a plan that failed, the next one waits for its regular time, because it may fail as well.
  if (!is_planning_ && (!is_plan_current() || (has_finished && !schedule_.has_only_failures())))
    is_survey_wanted_ = true;
  if (!is_planning_ && is_survey_due(now)) begin_survey();
  poll(now);
}

void Balancer::forget_former_members() {
  std::erase_if(peers_, [this](const auto& peer) {
    if (links_.catalogue().find_member(peer.first) != nullptr) return false;
    discs_.forget(peer.first);
    if (is_being_emptied(links_.catalogue(), peer.first))
      links_.apply(record_emptying(peer.first, false), [](const Result<void>&) {});
    return true;
  });
}

// ---- surveys and plans ----

/// The intervals grow with the number of queues, so surveys take a small share of the time.
bool Balancer::is_survey_due(Millis now) const {
  constexpr Millis kShortestMs = 900, kRetryMs = 2'000, kLongestMs = 30'000;
  if (!last_) return true;
  const Millis elapsed = now - last_->ended_at;
  const auto queues = static_cast<Millis>(last_->queues);
  if (is_survey_wanted_ || !emptyings_.empty()) return elapsed >= kShortestMs + queues / 20;
  const bool is_emptying = std::ranges::any_of(schedule_.plan().nodes, [](const auto& node) {
    return node.remaining.movable + node.remaining.waiting != 0;
  });
  Millis interval = links_.options.rebalance_after_ms.value_or(2 * kLongestMs) / 2;
  if ((is_emptying && schedule_.moves_left() == 0) || !last_->obstacle.empty()) interval = kRetryMs;
  if (schedule_.has_moves_under_way()) interval = kLongestMs;
  // Only traffic that is in no log can have changed the figures of an idle cluster.
  constexpr Millis kIdleMsPerQueue = 20;
  const bool rests = is_idle_ && !is_emptying && !last_->has_moves && last_->problems.empty();
  return elapsed >=
         std::clamp(interval, kRetryMs, kLongestMs) + queues * (rests ? kIdleMsPerQueue : 1);
}

void Balancer::begin_survey() {
  is_planning_ = true;
  is_survey_wanted_ = false;
  const auto job = std::make_shared<Job>();
  job->account = links_.memory;
  job->history = history_;
  job->situation = situation();
  job->under_way = schedule_.queues_under_way();
  job->to_be_emptied = emptyings_.empty() ? 0 : emptyings_.front().member;
  job->scope = {job->situation.conditions.up_to, resumed_};
  job->missed_queues = last_ && last_->missed_queues;
  std::vector<MemberId> members;
  for (const auto& [id, node] : job->situation.conditions.nodes)
    if (node.answers) members.push_back(id);
  survey_members(members, links_.ask, links_.memory,
                 guarded([this, job](SurveyResult result) { plan(job, std::move(result)); }));
}

void Balancer::plan(const std::shared_ptr<Job>& job, SurveyResult result) {
  const Millis now = links_.clock.steady_ms();
  for (const auto& [id, report] : result.reports) {
    discs_.note_report(id, report.disc);
    peers_[id].plan_requests = report.plan_requests;
    peers_[id].activity = report.activity;
  }
  is_idle_ = result.silent.empty();
  const Controls& controls = job->situation.controls;
  for (const auto& [id, node] : job->situation.conditions.nodes) {
    const metadata::MemberDef* member = links_.catalogue().find_member(id);
    if (member == nullptr) continue;
    const bool is_silent = result.silent.contains(id);
    if (is_silent) {
      job->obstacle = member->name + " does not report";
      job->scope.up_to = MoveReason::zones;
    }
    job->survey.nodes.push_back({id, std::string(metadata::zone_of(*member)), member->tags,
                                 discs_.space(id), discs_.unreclaimed_bytes(id, now),
                                 node.is_away || is_silent, node.is_lost, node.may_lead,
                                 controls.emptied.contains(id), controls.holds.nodes.contains(id)});
  }
  job->survey.queues = std::move(result.queues);
  job->charge = std::move(result.charge);
  const Millis least_ms = links_.options.rebalance_after_ms.value_or(0);
  links_.run_in_background([job, now, least_ms] { job->run(now, least_ms); },
                           guarded([this, job] { adopt(*job); }));
}

void Balancer::adopt(Job& job) {
  const Millis now = links_.clock.steady_ms();
  const bool was_idle = schedule_.moves_left() == 0 && job.under_way.empty();
  if (was_idle && job.scope.up_to == MoveReason::leader_count) resumed_.clear();
  resumed_.merge(job.plan.imbalances);
  std::vector<std::string> problems = problems_of(job.plan, links_.catalogue());
  for (const std::string& problem : problems)
    if (!last_ || std::ranges::count(last_->problems, problem) == 0)
      links_.log.warning(LogArea::cluster, "balancing: {}", problem);
  schedule_.replace(std::move(job.plan), now);
  charge_.set(*links_.memory, job.memory_bytes);
  const bool has_moves = schedule_.moves_left() != 0 || !job.under_way.empty();
  if (last_ && last_->has_moves && !has_moves)
    links_.log.info(LogArea::cluster, "balancing: no moves are left");
  last_ = {job.situation, now,          job.queues,         job.missed_queues,
           has_moves,     job.obstacle, std::move(problems)};
  if (const auto& moves = schedule_.plan().moves; was_idle && !moves.empty())
    links_.log.info(LogArea::cluster, "balancing: a plan is made moves={} bytes={} first_reason={}",
                    moves.size(), summary().bytes_left, move_reason_name(moves.front().reason));
  if (job.missed_queues) is_survey_wanted_ = true;
  if (job.has_unsettled_queues) is_idle_ = false;
  is_planning_ = false;
  if (job.to_be_emptied != 0 && !job.missed_queues) decide_emptying(job);
  poll(now);
}

void Balancer::empty_node(MemberId member, Completion done) {
  const metadata::MemberDef* def = links_.catalogue().find_member(member);
  if (def == nullptr || !def->holds_copies())
    return done(make_error(Errc::invalid_argument, "only a disc node holds copies of queues"));
  if (read_controls(links_.catalogue()).is_paused)
    return done(make_error(Errc::conflict, "balancing is paused; resume it first"));
  emptyings_.push_back({member, std::move(done)});
}

void Balancer::decide_emptying(const Job& job) {
  const Completion done = std::move(emptyings_.front().done);
  emptyings_.pop_front();
  const metadata::Catalogue& catalogue = links_.catalogue();
  if (!job.obstacle.empty()) return done(make_error(Errc::unavailable, "node " + job.obstacle));
  bool has_other_node = false;
  for (const auto& [id, node] : job.situation.conditions.nodes) {
    if (node.is_away && (!node.is_lost || id == job.to_be_emptied))
      return done(make_error(Errc::unavailable, fmt::format("node {} is down or in maintenance",
                                                            member_name(catalogue, id))));
    if (!node.is_away && id != job.to_be_emptied && !job.situation.controls.emptied.contains(id))
      has_other_node = true;
  }
  if (!has_other_node) return done(make_error(Errc::conflict, "no other disc node would remain"));
  for (const placement::NodeFigures& node : job.after_emptying)
    if (const std::string text = obstacle_to_emptying(node, catalogue); !text.empty())
      return done(make_error(Errc::conflict, text));
  // The next request must be checked against a cluster without this node.
  is_planning_ = true;
  links_.apply(
      record_emptying(job.to_be_emptied, true),
      [resume = guarded([this] { is_planning_ = false; }), done](const Result<void>& result) {
        resume();
        done(result);
      });
}

// ---- orders and reports ----

/// No move begins during a survey, because the plan would not know of it.
void Balancer::poll(Millis now) {
  constexpr Millis kIdleIntervalMs = 1'900;
  if (!is_planning_)
    schedule_.begin_moves(!is_plan_current() || last_->situation.controls.is_paused,
                          links_.options.rate, now);
  std::map<MemberId, Request> requests;
  for (const auto& [id, member] : links_.catalogue().members()) {
    const Peer& peer = peers_[id];
    const bool is_due =
        now >= peer.ask_at || (schedule_.has_moves_under_way() && member.holds_copies());
    if (is_due && !peer.is_asked && links_.standings.can(id, membership::Ability::answer))
      requests.try_emplace(id);
  }
  if (requests.empty()) return;
  schedule_.fill(requests);
  const Request common{.advice = advice(), .summary = summary()};
  for (auto& [id, request] : requests) {
    peers_[id].is_asked = true;
    peers_[id].ask_at = now + kIdleIntervalMs;
    request.advice = common.advice;
    request.summary = common.summary;
    links_.ask(id, request, guarded(std::bind_front(&Balancer::on_report, this, id)));
  }
}

void Balancer::on_report(MemberId member, const Result<Report>& report) {
  const Millis now = links_.clock.steady_ms();
  Peer& peer = peers_[member];
  peer.is_asked = false;
  if (!report) return;
  const std::uint64_t room_before = discs_.space(member).room;
  discs_.note_report(member, report->disc);
  for (const MoveProgress& progress : report->moves) schedule_.note_progress(progress, now);
  const placement::NodeFigures* figures = schedule_.plan().find_node(member);
  if (figures == nullptr) return;
  if (report->activity == 0 || report->activity != peer.activity) is_idle_ = false;
  const bool has_crossed_reserve =
      (room_before < figures->reserve) != (report->disc.room < figures->reserve);
  if (has_crossed_reserve || (!is_planning_ && report->plan_requests != peer.plan_requests))
    is_survey_wanted_ = true;
}

std::vector<NodeAdvice> Balancer::advice() const {
  std::vector<NodeAdvice> nodes;
  auto incoming = schedule_.incoming_bytes();
  for (const placement::NodeFigures& node : schedule_.plan().nodes) {
    if (!discs_.knows(node.id)) continue;
    std::uint64_t room = discs_.space(node.id).room;
    room -= std::min(room, incoming[node.id]);
    nodes.push_back({node.id, room, room < node.reserve,
                     node.is_busy && links_.options.rebalance_after_ms.has_value()});
  }
  return nodes;
}

// ---- the status ----

Summary Balancer::summary() const {
  Summary summary{read_controls(links_.catalogue()).is_paused, schedule_.moves_left(),
                  schedule_.bytes_left()};
  if (last_) summary.problems = last_->problems;
  return summary;
}

std::vector<NodeStatus> Balancer::node_statuses(const Controls& controls) const {
  std::vector<NodeStatus> nodes;
  const auto& copies = links_.catalogue().queue_shares().copies();
  for (const placement::NodeFigures& figures : schedule_.plan().nodes) {
    NodeStatus& node = nodes.emplace_back(NodeStatus{figures, std::nullopt});
    if (discs_.knows(figures.id) && discs_.space(figures.id).room != placement::DiscSpace::kUnknown)
      node.room = discs_.space(figures.id).room;
    node.is_being_emptied = controls.emptied.contains(figures.id);
    // The catalogue also counts the queues that have no leader to report them.
    const std::size_t listed = copies.contains(figures.id) ? copies.at(figures.id) : 0;
    // A survey that the node has not answered lacks the queues that it leads.
    const auto& surveyed = last_->situation.conditions.nodes;
    const bool has_answered = surveyed.contains(figures.id) && surveyed.at(figures.id).answers;
    node.is_empty = node.is_being_emptied && has_answered &&
                    last_->situation.controls.emptied.contains(figures.id) &&
                    last_->obstacle.empty() && !last_->missed_queues &&
                    figures.leaders + figures.remaining.waiting == 0 &&
                    std::max(listed, figures.copies) <= figures.remaining.surplus;
  }
  return nodes;
}

Status Balancer::status(std::size_t most_moves) const {
  using enum Status::State;
  const Controls controls = situation().controls;
  Status status;
  status.obstacle = last_ && !last_->obstacle.empty() ? last_->obstacle : links_.calm.obstacle();
  status.summary = summary();
  status.rate = links_.options.rate;
  status.moves = schedule_.first_moves(most_moves);
  status.nodes = node_statuses(controls);
  for (const NodeStatus& node : status.nodes)
    if (node.figures.remaining.waiting != 0 && status.summary.moves_left == 0 && !last_->has_moves)
      status.obstacle = fmt::format(
          "queues on {} have an absent or incomplete copy, or transient messages that cannot be "
          "copied during a disc alarm",
          member_name(links_.catalogue(), node.figures.id));
  status.holds = controls.holds;
  status.totals = schedule_.totals();
  if (last_) status.survey_age_ms = links_.clock.steady_ms() - last_->ended_at;
  if (controls.is_paused) {
    status.state = paused;
  } else if (status.summary.moves_left != 0) {
    status.state = moving;
    status.expected_ms = schedule_.expected_ms(status.rate);
  } else if (!is_plan_current() || last_->has_moves || last_->missed_queues) {
    status.state = planning;
  } else if (!status.summary.problems.empty()) {
    status.state = no_room;
  } else {
    status.state = status.obstacle.empty() ? balanced : waiting;
  }
  return status;
}

}  // namespace warren::balancing

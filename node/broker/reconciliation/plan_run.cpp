#include "node/broker/reconciliation/plan_run.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <variant>

#include "node/broker/alteration/alter_queue.h"
#include "node/broker/attribution.h"
#include "node/broker/broker.h"
#include "node/broker/reconciliation/differences.h"

namespace warren::broker {

namespace {

using PlanTaskDone = std::function<void(Result<void>)>;

struct PlanTask {
  std::function<void(PlanTaskDone)> begin;
  /// A task runs together with its neighbours of the same kind, unless that is 0.
  std::size_t kind{0};
  std::size_t steps{1};
};

/// Begins one task in each step of a slice. `make` gives the task that begins at a position.
class PlanTaskWindow : public std::enable_shared_from_this<PlanTaskWindow> {
 public:
  PlanTaskWindow(Broker& broker, std::size_t steps, std::function<PlanTask(std::size_t)> make,
                 PlanRunHooks hooks)
      : broker_(broker), steps_(steps), make_(std::move(make)), hooks_(std::move(hooks)) {}

  void wake() {
    if (!result_ || !hooks_.goes_on()) return stop();
    if (std::exchange(is_awake_, true)) return;
    broker_.env().in_slices("definitions", [self = shared_from_this()] {
      self->is_awake_ = self->begin_next();
      return self->is_awake_;
    });
  }

 private:
  static constexpr std::size_t kTasksAtOnce = 64;

  void stop() {
    if (result_ && finished_ != steps_)
      result_ = make_error(Errc::unavailable, "the work on the definitions was interrupted");
    if (running_ == 0 && hooks_.done) std::exchange(hooks_.done, nullptr)(result_);
  }

  bool begin_next() {
    if (!result_ || finished_ == steps_ || !hooks_.goes_on()) {
      stop();
      return false;
    }
    if (next_ == steps_ || running_ == kTasksAtOnce || (running_ != 0 && kind_ == 0)) return false;
    const PlanTask task = make_(next_);
    if (running_ != 0 && task.kind != kind_) return false;
    kind_ = task.kind;
    next_ += task.steps;
    ++running_;
    task.begin([self = shared_from_this(), steps = task.steps](Result<void> result) {
      self->end_task(steps, std::move(result));
    });
    broker_.env().want_turn();
    return true;
  }

  void end_task(std::size_t steps, Result<void> result) {
    --running_;
    if (result) finished_ += steps;
    if (result_) result_ = std::move(result);
    if (result_ && hooks_.progress && hooks_.goes_on()) hooks_.progress(finished_);
    wake();
  }

  Broker& broker_;
  const std::size_t steps_;
  const std::function<PlanTask(std::size_t)> make_;
  PlanRunHooks hooks_;
  std::size_t next_{0}, finished_{0}, running_{0}, kind_{0};
  bool is_awake_{false};
  Result<void> result_;
};

Error outdated_plan(std::string_view what) {
  return make_error(Errc::unavailable, fmt::format("the plan no longer holds: {}", what));
}

/// Another client may have deleted or declared an object since the plan was made.
Result<void> outcome_of_step(const Result<void>& result) {
  if (result) return result;
  const Errc code = result.error().code;
  const bool is_race =
      code == Errc::not_found || code == Errc::conflict || code == Errc::already_exists;
  return is_race ? outdated_plan(result.error().text) : result;
}

class PlanTasks {
 public:
  PlanTasks(Broker& broker, std::shared_ptr<const DefinitionsPlan> plan, bool force, Actor actor)
      : broker_(broker), plan_(std::move(plan)), force_(force), actor_(std::move(actor)) {}

  PlanTask operator()(std::size_t first) const {
    const PlanStep& step = plan_->steps[first];
    const metadata::Command& command = command_at(first);
    if (const auto* alter = std::get_if<metadata::AlterQueue>(&command))
      return {
          [this, &step, alter](PlanTaskDone done) { change(step, alter->uid, std::move(done)); },
          command.index()};
    if (const auto* drop = std::get_if<metadata::DeleteQueue>(&command))
      return {[this, &step, drop](PlanTaskDone done) { remove(step, drop->uid, std::move(done)); },
              command.index()};
    constexpr std::size_t kCommandsAtOnce = 256;
    std::size_t count = 1;
    while (count < kCommandsAtOnce && first + count < plan_->steps.size() &&
           command_at(first + count).index() == command.index())
      ++count;
    return {[this, first, count](PlanTaskDone done) { propose(first, count, std::move(done)); }, 0,
            count};
  }

 private:
  const metadata::Command& command_at(std::size_t step) const {
    return plan_->commands[plan_->steps[step].command];
  }

  /// A queue that the plan has shown without a risk may have got messages since then.
  bool is_forced(const PlanStep& step) const { return force_ && !step.risks.empty(); }

  void propose(std::size_t first, std::size_t count, PlanTaskDone done) const {
    std::vector<metadata::Command> commands;
    for (std::size_t step = first; step < first + count; ++step) {
      commands.push_back(command_at(step));
      const auto* drop = std::get_if<metadata::DeleteVhost>(&commands.back());
      const auto* vhost = drop == nullptr ? nullptr : broker_.catalogue().find_vhost(drop->name);
      if (vhost != nullptr && count_queues(broker_.catalogue(), *vhost) != 0)
        return done(outdated_plan(fmt::format("vhost '{}' has queues", drop->name)));
    }
    broker_.apply_all(
        std::move(commands),
        [done = std::move(done)](const Result<void>& result) { done(outcome_of_step(result)); },
        actor_);
  }

  void change(const PlanStep& step, metadata::QueueUid uid, PlanTaskDone done) const {
    Alteration request = plan_->alterations.at(uid);
    request.force = is_forced(step);
    alter_queue(
        broker_, uid, request, actor_,
        [subject = subject_of(step), done = std::move(done)](const Result<AlterationPlan>& end) {
          if (!end) return done(outcome_of_step(end.error()));
          if (end->reason.empty()) return done({});
          done(make_error(Errc::conflict,
                          fmt::format("{} was not altered: {}", subject, end->reason)));
        });
  }

  void remove(const PlanStep& step, metadata::QueueUid uid, PlanTaskDone done) const {
    const auto queue = broker_.queues().endpoint(uid);
    if (!queue || broker_.catalogue().find_queue(step.vhost, step.name) == nullptr) return done({});
    delete_queue_as(
        broker_, actor_, queue, {!is_forced(step), !is_forced(step)},
        [subject = subject_of(step), done = std::move(done)](const QueueDeletion& end) {
          if (end.refused == QueueError::none) return done(outcome_of_step(end.result));
          if (end.refused == QueueError::gone) return done({});
          if (end.refused != QueueError::not_empty && end.refused != QueueError::in_use)
            return done(make_error(Errc::unavailable, subject + " has no leader"));
          done(make_error(Errc::conflict, subject + " has messages or consumers, and was kept"));
        });
  }

  Broker& broker_;
  const std::shared_ptr<const DefinitionsPlan> plan_;
  const bool force_;
  const Actor actor_;
};

}  // namespace

void ask_occupancies(Broker& broker, std::vector<metadata::QueueUid> queues,
                     std::shared_ptr<ClientUse> use, PlanRunHooks hooks) {
  const std::size_t count = queues.size();
  auto make = [&broker, queues = std::move(queues), use = std::move(use)](std::size_t index) {
    const auto ask = [&broker, use, uid = queues[index]](const PlanTaskDone& done) {
      ask_occupancy(broker, uid, [use, uid, done](std::optional<QueueOccupancy> answer) {
        if (answer) use->queues[uid] = *answer;
        done({});
      });
    };
    return PlanTask{ask, 1};
  };
  std::make_shared<PlanTaskWindow>(broker, count, std::move(make), std::move(hooks))->wake();
}

void carry_out_plan(Broker& broker, std::shared_ptr<const DefinitionsPlan> plan, bool force,
                    const Actor& actor, PlanRunHooks hooks) {
  const std::size_t count = plan->steps.size();
  std::make_shared<PlanTaskWindow>(broker, count, PlanTasks(broker, std::move(plan), force, actor),
                                   std::move(hooks))
      ->wake();
}

}  // namespace warren::broker

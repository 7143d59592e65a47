#include "node/migration/steps/driver.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/error_cause.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/definitions/migration_record.h"
#include "node/message/contents_slice.h"
#include "node/migration/steps/ending.h"
#include "node/migration/steps/opening.h"
#include "node/migration/steps/rehearsal.h"

namespace warren::migration {

namespace {

/// Checks that nothing is left, and only then begins the phase `finishing`.
class Finish final : public Command {
 public:
  Finish(Migration& migration, bool force, Answer answer)
      : Command(std::move(answer)),
        migration_(migration),
        force_(force),
        since_(migration.context().env.steady_ms()) {
    migration.survey_soon();
  }

  void tick() override {
    constexpr Millis kFreshListWithinMs = 30'000;
    constexpr Millis kPatienceMs = 7000, kCheckWithinMs = 120'000, kCheckEveryMs = 200;
    Context& context = migration_.context();
    const Millis waited = context.env.steady_ms() - since_;
    if (stores_ || waited < check_after_) return;
    check_after_ = waited + kCheckEveryMs;
    const Report report = migration_.report(since_);
    if (force_ || context.record.phase != Phase::moving || report.is_clear()) {
      Record record = context.record;
      if (record.phase == Phase::moving) record.phase = Phase::finishing;
      record.forced = force_;
      stores_ = true;
      commit_all(context.env, {put_record(record)}, then([this] { end(json::object()); }));
    } else if (lists_former_clients() && waited < kFreshListWithinMs) {
      if (waited >= kListedForMs) migration_.survey_soon();
    } else if (waited > kPatienceMs && !report.obstacles.empty()) {
      end(make_error(Errc::conflict,
                     "the migration goes on, because something is left:" + report.obstacles.lines(),
                     Cause::several_lines));
    } else if (waited > kCheckWithinMs) {
      end(make_error(Errc::timeout,
                     "the migration goes on, because not all queues could be checked"));
    }
  }

 private:
  /// The old broker lists a closed connection for up to this long.
  static constexpr Millis kListedForMs = 5000;

  /// Whether the known clients may all have left before the command was given.
  bool lists_former_clients() const {
    const EstateRef& estate = migration_.context().estate;
    return estate && !estate->clients.empty() && estate->asked_at < since_ + kListedForMs;
  }

  Migration& migration_;
  const bool force_;
  const Millis since_;
  Millis check_after_{0};
  bool stores_{false};
};

/// Lets the named queues of a gradual migration leave the old broker.
class MoveQueues final : public Command {
 public:
  MoveQueues(Context& context, const json::object& args, Answer answer)
      : Command(std::move(answer)), context_(context), since_(context.env.steady_ms()) {
    const std::string vhost = args.contains("vhost") ? text_in(args, "vhost") : "/";
    const std::vector<std::string> queues = texts_in(args, "queues");
    for (const std::string& name : queues)
      if (const auto checked = check({vhost, name}); !checked) {
        end(checked.error());
        return;
      }
    for (const std::string& name : queues)
      context.moved.add({vhost, name}, MovedQueues::Reason::named_by_operator);
  }

  void tick() override {
    constexpr Millis kStoredWithinMs = 30'000;
    if (context_.moved.is_stored())
      end(json::object());
    else if (context_.env.steady_ms() - since_ > kStoredWithinMs)
      end(make_error(Errc::timeout, "the names could not be stored; repeat the command"));
  }

 private:
  Result<void> check(const ObjectName& name) const {
    const metadata::QueueDef* queue = context_.env.catalogue().find_queue(name.vhost, name.name);
    if (queue == nullptr || !context_.record.scope.includes(name.vhost))
      return make_error(Errc::not_found, "the migration has no " + describe("queue", name));
    if (queue_kind(*queue) != QueueKind::ordinary && queue_kind(*queue) != QueueKind::mqtt)
      return make_error(
          Errc::invalid_argument,
          describe("queue", name) + " is a stream or a temporary queue, and needs no move");
    return {};
  }

  Context& context_;
  const Millis since_;
};

/// Ends a migration whose start was interrupted, without asking the old broker.
class Abandon final : public Command {
 public:
  Abandon(Env& env, Record record, Answer answer) : Command(std::move(answer)) {
    json::object account;
    account["left_behind"] = to_json_array({"all messages, because the start was interrupted"});
    account["differences"] = to_json_array({"the definitions may be incomplete"});
    commit_all(env, closing_commands(std::move(record), std::move(account)),
               then([this] { end(json::object()); }));
  }
};

/// Empty if the step may follow this state.
std::string_view refusal_of_step(const std::string& step, const Record& record, bool has_queues) {
  const bool rehearses = record.phase == Phase::rehearsing;
  if (step == "discard") return rehearses ? "" : "there is no rehearsal to discard";
  if (step == "rehearse")
    return rehearses || (!record.is_active() && !has_queues)
               ? ""
               : "a rehearsal needs a cluster without queues and without a migration, because "
                 "discarding it deletes all queues";
  if (rehearses) return "this cluster holds a rehearsal; run 'rabbitmqctl migrate discard' first";
  if (step == "start")
    return record.phase == Phase::finishing
               ? "the migration is finishing; see 'rabbitmqctl migrate status'"
               : "";
  if (step == "move")
    return record.phase == Phase::moving && record.imported && record.gradual
               ? ""
               : "only a migration that runs with 'start --gradual' keeps queues on the old broker";
  if (step != "finish" && step != "back" && step != "plan_back") return "there is no such step";
  if (record.phase == Phase::none || (step == "finish" && !record.is_active()))
    return "no migration is running";
  return "";
}

}  // namespace

Driver::Driver(Env& env) : env_(env) {
  reload(false);
  if (migration_) migration_->context().has_taken_over = true;
}

/// A proposal of this node or of its predecessor may have been committed without an answer, so the
/// catalogue decides what runs.
void Driver::reload(bool retry) {
  constexpr Millis kReloadMs = 1000;
  reload_at_ = env_.steady_ms() + kReloadMs;
  if (migration_ && migration_->is_closing() && !migration_->has_ended()) return;
  const Record before = std::exchange(record_, stored_record(env_.catalogue()));
  const bool changed = before.phase != record_.phase || before.forced != record_.forced ||
                       before.scope != record_.scope || before.gradual != record_.gradual;
  if (changed && (record_.is_active() || before.is_active()))
    env_.log().info(LogArea::general, "migration: phase={} source={}", phase_name(record_.phase),
                    record_.cluster_name);
  if (!record_.is_active() || !record_.imported || before.id != record_.id) migration_.reset();
  if (migration_ && (changed || retry)) migration_->follow(record_);
  if (migration_ && retry) migration_->retry();
  if (!migration_ && record_.is_active() && record_.imported)
    migration_ = std::make_unique<Migration>(env_, record_);
}

void Driver::tick() {
  if (command_ && !command_->has_ended()) command_->tick();
  if (command_ && command_->has_ended()) {
    const bool retry = command_retries_ && command_->has_succeeded();
    command_.reset();
    reload(retry);
  }
  if (migration_) migration_->tick(!command_);
  if (!command_ && (env_.steady_ms() >= reload_at_ || (migration_ && migration_->has_ended())))
    reload(false);
}

Result<void> Driver::check(const std::string& step) const {
  if (command_ || (migration_ && migration_->is_closing()))
    return make_error(Errc::conflict, "another step of the migration is running");
  if (step == "plan") return {};
  const std::string_view refusal =
      refusal_of_step(step, record_, env_.catalogue().queue_count() != 0);
  if (!refusal.empty()) return make_error(Errc::conflict, std::string(refusal));
  return {};
}

/// A step may add a virtual host to a running migration, but all of them have the same phase.
Result<void> Driver::check_vhost(const std::string& step, const std::string& vhost) const {
  if (vhost.empty())
    return make_error(Errc::invalid_argument, "the name of the virtual host is empty");
  if (step == "plan" || step == "move") return {};
  if (step == "discard")
    return make_error(Errc::invalid_argument,
                      "'discard' deletes all virtual hosts, and has no option --vhost");
  const Scope& scope = record_.scope;
  const bool adds = (step == "start" || step == "rehearse") && !scope.includes(vhost) &&
                    record_.phase != Phase::returning;
  if (record_.is_active() && !adds && !scope.is_only(vhost))
    return make_error(
        Errc::conflict,
        fmt::format("the running migration covers {}, so this step cannot be limited to '{}'",
                    scope.is_whole_broker() ? "all virtual hosts"
                                            : fmt::format("'{}'", fmt::join(scope.vhosts, "', '")),
                    vhost));
  return {};
}

void Driver::command(const std::string& name, json::object args, const Answer& answer) {
  const std::string step = name.substr(0, std::min(name.rfind("_gradual"), name.rfind("_vhost")));
  reload_at_ = 0;
  tick();
  if (auto allowed = check(step); !allowed) return answer(allowed.error());
  if (name.ends_with("_vhost") || args.contains("vhost"))
    if (auto allowed = check_vhost(step, text_in(args, "vhost")); !allowed)
      return answer(allowed.error());
  args["gradual"] = name.starts_with("start_gradual") || name.starts_with("plan_gradual");
  args["back"] = step == "plan_back";
  const bool force = flag_in(args, "force");
  command_retries_ = !step.starts_with("plan") && step != "finish" && step != "move";
  if (step == "discard") {
    migration_.reset();
    command_ = std::make_unique<Discard>(env_, record_, force, answer);
  } else if (step == "move") {
    command_ = std::make_unique<MoveQueues>(migration_->context(), args, answer);
  } else if (step == "finish" && !migration_) {
    if (!force)
      return answer(make_error(Errc::conflict,
                               "the start was interrupted; repeat it, or give it up with --force"));
    command_ = std::make_unique<Abandon>(env_, record_, answer);
  } else if (step == "finish") {
    command_ = std::make_unique<Finish>(*migration_, force, answer);
  } else {
    const Phase goal = step == "start"      ? Phase::moving
                       : step == "rehearse" ? Phase::rehearsing
                       : step == "back"     ? Phase::returning
                                            : Phase::none;
    command_ = std::make_unique<Opening>(env_, record_, goal, std::move(args), answer);
  }
}

json::object Driver::status() {
  if (command_ && command_->has_ended()) tick();
  json::object status;
  if (migration_)
    status = migration_->status();
  else if (!record_.is_active())
    status = stored_note(env_.catalogue(), kAccountNote);
  else if (!command_)
    status["error"] = "the last step was interrupted; repeat it";
  status["phase"] = phase_name(record_.phase);
  if (record_.phase == Phase::none) return status;
  status["source"] = record_.cluster_name;
  status["vhosts"] = record_.scope.names();
  status["gradual"] = record_.gradual;
  status["began_ms"] = record_.began_ms;
  return status;
}

}  // namespace warren::migration

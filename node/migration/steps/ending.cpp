#include "node/migration/steps/ending.h"

#include <fmt/format.h>

#include <utility>

#include "node/migration/queues/arrival.h"
#include "node/migration/steps/migration.h"
#include "node/migration/steps/plan.h"
#include "node/migration/steps/source.h"

namespace warren::migration {

namespace {

constexpr Millis kEndingStepMs = 200, kEndingRetryMs = 1000;
/// A forced end waits this long for each step.
constexpr Millis kForcedStepMs = 5000;

}  // namespace

void list_clients_here(Env& env, std::function<void(Result<std::vector<OldClient>>)> done) {
  Body request;
  request.fields["columns"] = to_json_array({"name", "user", "vhost", "peer_port"});
  env.call("list_connections", std::move(request),
           [done = std::move(done)](const Result<Body>& answer) {
             if (!answer) return done(answer.error());
             std::vector<OldClient> clients;
             for (const json::value& item : array_in(answer->fields, "rows"))
               if (const json::object& row = object_of(item); number_in(row, "peer_port") != 0)
                 clients.push_back(
                     {text_in(row, "name"), "", text_in(row, "user"), text_in(row, "vhost"), ""});
             done(std::move(clients));
           });
}

std::vector<metadata::Command> closing_commands(Record record, json::object account) {
  account["cautions"] = to_json_array(
      {fmt::format("delete the users and the exchanges of the old broker whose names begin with "
                   "'{}', but keep the exchanges until the returned messages have been consumed",
                   kOwnPrefix)});
  record.phase = record.phase == Phase::returning ? Phase::returned : Phase::finished;
  record.source = {};
  return {put_note(kAccountNote, account), put_record(record)};
}

Ending::Ending(Migration& migration)
    : migration_(migration), context_(migration.context()), since_(context_.env.steady_ms()) {}

void Ending::enter(Step step) {
  step_ = step;
  context_.stopping = step >= Step::stop;
  since_ = context_.env.steady_ms();
  due_at_ = 0;
  if (step == Step::drain) migration_.survey_soon();
}

Done Ending::goes_on_with(Step next) {
  waits_ = true;
  return lifetime_.guard([this, next](const Result<void>& result) {
    waits_ = false;
    error_ = result ? "" : result.error().text;
    due_at_ = context_.env.steady_ms() + kEndingRetryMs;
    if (result || context_.record.forced) enter(next);
    if (!result && context_.record.forced)
      left_behind_.add("a step has failed: " + std::exchange(error_, {}));
  });
}

void Ending::tick() {
  const Millis now = context_.env.steady_ms();
  if (waits_ || now < due_at_) return;
  due_at_ = now + kEndingStepMs;
  switch (step_) {
    case Step::hand_over:
      if (returns()) return bridges_.give_back(goes_on_with(Step::drain));
      if (context_.estate) return bridges_.take_over(goes_on_with(Step::drain));
      if (now - since_ > kForcedStepMs)
        goes_on_with(Step::drain)(
            make_error(Errc::unavailable, "the old broker's shovels and upstreams are unknown"));
      return;
    case Step::drain: return drain();
    case Step::stop: return stop();
    case Step::compare: return compare();
    case Step::close: return close();
    case Step::ended: return;
  }
}

/// Clients and delayed exchanges of this cluster can still add messages that have to return.
void Ending::look_here() {
  if (!context_.estate || context_.env.steady_ms() - looked_here_at_ < kEndingRetryMs ||
      std::exchange(looks_, true))
    return;
  list_clients_here(
      context_.env, lifetime_.guard([this, asked_at = context_.env.steady_ms()](
                                        const Result<std::vector<OldClient>>& clients) {
        Sentences found;
        if (!clients) found.add(clients.error().text);
        for (const OldClient& client : clients ? *clients : std::vector<OldClient>())
          if (context_.estate->vhosts.contains(client.vhost))
            found.add(describe(client) + " uses this cluster");
        context_.env.call("list_contents", {},
                          lifetime_.guard([this, asked_at, found](const Result<Body>& answer) {
                            looks_ = false;
                            if (!answer) return;
                            obstacles_here_ = found.all();
                            looked_here_at_ = asked_at;
                            note_contents(array_in(answer->fields, "queues"));
                          }));
      }));
}

void Ending::note_contents(const json::array& queues) {
  staying_here_ = {};
  for (const json::value& item : queues) {
    const json::object& row = object_of(item);
    const ObjectName name{text_in(row, "vhost"), text_in(row, "name")};
    const std::uint64_t messages = number_in(row, "messages");
    if (messages == 0 || !context_.record.scope.includes(name.vhost)) continue;
    if (!context_.estate->vhosts.contains(name.vhost))
      staying_here_.add(
          fmt::format("{} keeps {} messages here, because the old broker lacks that vhost",
                      describe("queue", name), messages));
    else if (flag_in(row, "delays"))
      obstacles_here_.push_back(fmt::format("{} holds {} messages in this cluster",
                                            describe("delayed exchange", name), messages));
  }
}

/// Federated messages come only through the old broker until this cluster's own links run.
void Ending::look_at_links() {
  if (std::exchange(looks_, true)) return;
  context_.env.call(
      "list_federation_links", {},
      lifetime_.guard([this, asked_at = context_.env.steady_ms()](const Result<Body>& answer) {
        looks_ = false;
        if (!answer) return;
        Sentences found;
        for (const json::value& item : array_in(answer->fields, "rows"))
          if (const json::object& row = object_of(item);
              text_in(row, "status") != "running" &&
              context_.record.scope.includes(text_in(row, "vhost")))
            found.add(
                fmt::format("a link to {} does not run here yet: {}",
                            describe("upstream", {text_in(row, "vhost"), text_in(row, "upstream")}),
                            text_in(row, row.contains("error") ? "error" : "status")));
        obstacles_here_ = found.all();
        looked_here_at_ = asked_at;
      }));
}

void Ending::report(Report& report) const {
  if (!error_.empty()) report.obstacles.add(error_);
  for (std::string& text : staying_here_.all()) report.left_behind.add(std::move(text));
  if ((returns() || federates_) && looked_here_at_ < report.since) ++report.unchecked;
  for (const std::string& obstacle : obstacles_here_) report.obstacles.add(obstacle);
}

/// Two passes must find nothing, because a dead letter can leave a queue that a pass has yet to
/// reach for one that it has already seen.
void Ending::drain() {
  if (returns()) look_here();
  federates_ = !returns() && context_.estate && has_upstreams(context_.estate->definitions);
  if (federates_) look_at_links();
  const Report state = migration_.report(since_);
  if (!state.obstacles.empty()) clear_passes_ = 0;
  if (state.is_clear()) return enter(++clear_passes_ < 2 ? Step::drain : Step::stop);
  if (context_.record.forced && context_.env.steady_ms() - since_ > kForcedStepMs)
    enter(Step::stop);
}

void Ending::stop() {
  const Report state = migration_.report(0);
  const bool forced = context_.record.forced;
  // The old broker's links go on filling its queues, with messages that our own links get too.
  const bool has_only_copies = federates_ && clear_passes_ >= 2 && state.failed_rows == 0 &&
                               context_.estate->clients.empty();
  if (!state.obstacles.empty() && !forced && !has_only_copies) return enter(Step::drain);
  if (state.busy != 0 && !(forced && context_.env.steady_ms() - since_ > kForcedStepMs)) return;
  for (const Sentences* list : {&state.obstacles, &state.left_behind})
    for (std::string& sentence : list->all()) left_behind_.add(std::move(sentence));
  enter(context_.estate ? Step::compare : Step::close);
}

void Ending::compare() {
  compare_with_cluster(
      context_.env, context_.estate, returns() ? CopyHistory::forget_topology : CopyHistory::keep,
      lifetime_.guard(
          [this, done = goes_on_with(Step::close)](const Result<ComparisonRef>& result) {
            if (!result) return done(result.error());
            const Comparison& comparison = **result;
            last_copied_ = comparison.updates;
            const std::set<std::string> bridges = bridges_.taken();
            for (const Definition& one : comparison.only_old)
              if (!returns()) differences_.add(one.identity + " exists only on the old broker");
            for (const Definition& one : comparison.differing)
              differences_.add(one.identity + " differs between the brokers");
            for (const Definition& one : comparison.only_here)
              if (!bridges.contains(one.identity))
                differences_.add(one.identity + " exists only in this cluster");
            done({});
          }));
}

/// The record is closed before its user is deleted, because a new leader would need that user.
void Ending::close() {
  Findings findings{{}, left_behind_, {}};
  if (context_.estate && !returns()) find_left_behind(*context_.estate, findings);
  json::object account = migration_.summary();
  const std::set<std::string> bridges = bridges_.running_here();
  account["ended_ms"] = context_.env.wall_ms();
  account["left_behind"] = to_json_array(findings.left_behind.all());
  account["differences"] = to_json_array(differences_.all());
  account["bridges"] = to_json_array({bridges.begin(), bridges.end()});
  waits_ = true;
  std::vector<metadata::Command> commands = last_copied_;
  for (metadata::Command& command : closing_commands(context_.record, account))
    commands.push_back(std::move(command));
  commit_all(context_.env, std::move(commands),
             lifetime_.guard([this, account](const Result<void>& stored) {
               waits_ = stored.has_value();
               if (stored) clean_old_broker(account);
             }));
}

/// A consumer may publish a message again to the exchange that its delivery names, as Celery does
/// for a retry. An MQTT client does not see that name.
std::set<ObjectName> Ending::kept_exchanges() const {
  std::set<ObjectName> kept;
  if (!returns() && !context_.record.forced) return kept;
  for (const json::value& item : array_in(context_.estate->definitions, "bindings"))
    if (const json::object& row = object_of(item);
        is_return_exchange(text_in(row, "source")) &&
        queue_kind(text_in(row, "destination"), "", false) == QueueKind::ordinary)
      kept.insert({text_in(row, "vhost"), text_in(row, "source")});
  return kept;
}

void Ending::clean_old_broker(json::object account) {
  if (!context_.estate) return enter(Step::ended);
  const std::set<ObjectName> kept = kept_exchanges();
  if (!kept.empty())
    account["cautions"] = to_json_array({fmt::format(
        "the old broker keeps {} exchanges whose names begin with '{}', because returned messages "
        "name them; delete them when those messages and their retries have been consumed",
        kept.size(), kOwnPrefix)});
  std::vector<ApiRequest> requests;
  for (const json::value& item : array_in(context_.estate->definitions, "exchanges"))
    if (const json::object& row = object_of(item);
        text_in(row, "name").starts_with(kOwnPrefix) &&
        !kept.contains({text_in(row, "vhost"), text_in(row, "name")}))
      requests.push_back({HttpMethod::remove,
                          api_path({"exchanges", text_in(row, "vhost"), text_in(row, "name")})});
  for (ApiRequest& request : own_user_deletions(context_.env.catalogue(), context_.record.source,
                                                array_in(context_.estate->definitions, "users")))
    requests.push_back(std::move(request));
  context_.old.send_all(
      std::move(requests),
      lifetime_.guard([this, account = std::move(account)](const Result<void>& cleaned) {
        if (!cleaned) return enter(Step::ended);
        commit_all(context_.env, {put_note(kAccountNote, account)},
                   lifetime_.guard([this](const Result<void>&) { enter(Step::ended); }));
      }));
}

}  // namespace warren::migration

#include "node/migration/steps/ending.h"

#include <fmt/format.h>

#include <utility>

#include "node/migration/steps/migration.h"
#include "node/migration/steps/plan.h"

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
        context_.env.call(
            "list_contents", {},
            lifetime_.guard([this, asked_at, found](const Result<Body>& answer) {
              looks_ = false;
              if (!answer) return;
              obstacles_here_ = found.all();
              looked_here_at_ = asked_at;
              for (const json::value& item : array_in(answer->fields, "queues"))
                if (const json::object& row = object_of(item);
                    flag_in(row, "delays") && number_in(row, "messages") != 0 &&
                    context_.estate->vhosts.contains(text_in(row, "vhost")))
                  obstacles_here_.push_back(fmt::format(
                      "{} holds {} messages in this cluster",
                      describe("delayed exchange", {text_in(row, "vhost"), text_in(row, "name")}),
                      number_in(row, "messages")));
            }));
      }));
}

void Ending::report(Report& report) const {
  if (!error_.empty()) report.obstacles.add(error_);
  if (returns() && looked_here_at_ < report.since) ++report.unchecked;
  for (const std::string& obstacle : obstacles_here_) report.obstacles.add(obstacle);
}

/// Two passes must find nothing, because a dead letter can leave a queue that a pass has yet to
/// reach for one that it has already seen.
void Ending::drain() {
  if (returns()) look_here();
  const Report state = migration_.report(since_);
  if (!state.obstacles.empty()) clear_passes_ = 0;
  if (state.is_clear()) return enter(++clear_passes_ < 2 ? Step::drain : Step::stop);
  if (context_.record.forced && context_.env.steady_ms() - since_ > kForcedStepMs)
    enter(Step::stop);
}

void Ending::stop() {
  const Report state = migration_.report(0);
  const bool forced = context_.record.forced;
  if (!state.obstacles.empty() && !forced) return enter(Step::drain);
  if (state.busy != 0 && !(forced && context_.env.steady_ms() - since_ > kForcedStepMs)) return;
  for (const Sentences* list : {&state.obstacles, &state.left_behind})
    for (std::string& sentence : list->all()) left_behind_.add(std::move(sentence));
  enter(context_.estate ? Step::compare : Step::close);
}

void Ending::compare() {
  compare_with_cluster(context_.env, context_.estate,
                       lifetime_.guard([this, done = goes_on_with(Step::close)](
                                           const Result<ComparisonRef>& result) {
                         if (!result) return done(result.error());
                         const Comparison& comparison = **result;
                         const std::set<std::string> bridges = bridges_.taken();
                         for (const Definition& one : comparison.only_old)
                           if (!returns())
                             differences_.add(one.identity + " exists only on the old broker");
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
  const std::set<std::string> bridges = bridges_.taken();
  account["ended_ms"] = context_.env.wall_ms();
  account["left_behind"] = to_json_array(findings.left_behind.all());
  account["differences"] = to_json_array(differences_.all());
  account["bridges"] = to_json_array({bridges.begin(), bridges.end()});
  json::object unclean = account;
  unclean["cautions"] = to_json_array({fmt::format(
      "delete the user and the exchanges of the old broker whose names begin with '{}'",
      kOwnPrefix)});
  Record closed = context_.record;
  closed.phase = returns() ? Phase::returned : Phase::finished;
  closed.source = {};
  waits_ = true;
  commit_all(context_.env, {put_note(kAccountNote, unclean), put_record(closed)},
             lifetime_.guard([this, account](const Result<void>& stored) {
               waits_ = stored.has_value();
               if (stored) clean_old_broker(account);
             }));
}

void Ending::clean_old_broker(json::object account) {
  if (!context_.estate) return enter(Step::ended);
  std::vector<ApiRequest> requests;
  for (const json::value& item : array_in(context_.estate->definitions, "exchanges"))
    if (const json::object& row = object_of(item); text_in(row, "name").starts_with(kOwnPrefix))
      requests.push_back({HttpMethod::remove,
                          api_path({"exchanges", text_in(row, "vhost"), text_in(row, "name")})});
  if (context_.record.source.own_user)
    requests.push_back({HttpMethod::remove, api_path({"users", context_.record.source.user})});
  context_.old.send_all(
      std::move(requests),
      lifetime_.guard([this, account = std::move(account)](const Result<void>& cleaned) {
        if (!cleaned) return enter(Step::ended);
        commit_all(context_.env, {put_note(kAccountNote, account)},
                   lifetime_.guard([this](const Result<void>&) { enter(Step::ended); }));
      }));
}

}  // namespace warren::migration

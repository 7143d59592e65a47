#include "node/ctl/jobs/cluster_link.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/error_cause.h"
#include "base/plumbing/json_reader.h"

namespace warren::ctl {
namespace {

constexpr Millis kDefaultPatienceMs = 30'000, kRetryPauseMs = 100;
constexpr Millis kMemberConnectMs = 2'000, kSingleAttemptMs = 8'000;

bool may_pass(const Error& error) {
  return error.code == Errc::unavailable || error.code == Errc::timeout ||
         error.code == Errc::cancelled;
}

}  // namespace

bool Patience::retry(const Error& error) {
  if (!may_pass(error)) return false;
  if (!failing_since_) failing_since_ = SteadyTime::clock::now();
  if (ms_since(*failing_since_) >= limit_ms_) return false;
  progress_.report("Waiting: " + error.text);
  world_.sleep_ms(kRetryPauseMs);
  return true;
}

ClusterLink::ClusterLink(Context& context, Invocation invocation, Progress& progress)
    : context_(context),
      invocation_(std::move(invocation)),
      progress_(progress),
      cluster_id_(context.client->server().cluster_id),
      node_(context.node) {
  clients_[node_] = std::move(context.client);
  probe_node();
}

Patience ClusterLink::patience(std::optional<Millis> limit_ms) const {
  Millis limit = timeout_of(invocation_);
  if (limit == 0) limit = kDefaultPatienceMs;
  if (invocation_.globals.timeout_infinite) limit = std::numeric_limits<Millis>::max();
  return {context_.world, progress_, std::min(limit, limit_ms.value_or(limit))};
}

transport::ControlClient* ClusterLink::client_of(const std::string& node) {
  std::unique_ptr<transport::ControlClient>& client = clients_[node];
  if (client != nullptr) return client.get();
  invocation_.globals.node = node;
  Context other{context_.world, nullptr, node, true};
  // A node that was reset has its old name and the cookie, but none of the cluster's queues.
  if (try_connect(other, invocation_, kMemberConnectMs) &&
      other.client->server().cluster_id == cluster_id_)
    client = std::move(other.client);
  return client.get();
}

void ClusterLink::change_node() {
  clients_.erase(node_);
  avoided_.insert(node_);
  auto next = std::ranges::find(members_, node_);
  if (next == members_.end() || ++next == members_.end()) next = members_.begin();
  node_ = *next;
}

bool ClusterLink::probe_node() {
  const auto view = attempt(node_, {"cluster_probe", {}, kSingleAttemptMs});
  if (!view || !flag_in(*view, "app_running")) return false;
  members_.clear();
  for (const json::value& member : array_in(*view, "members"))
    if (!flag_in(member, "witness")) members_.push_back(text_in(member, "name"));
  if (members_.empty()) members_.push_back(node_);
  return true;
}

Result<json::value> ClusterLink::attempt(const std::string& node, const Request& request) {
  if (request.rows != nullptr) request.rows->clear();
  transport::ControlClient* client = client_of(node);
  if (client == nullptr) return make_error(Errc::unavailable, "node " + node + " does not answer");
  const auto take = [&request](json::object row) {
    if (request.on_row) request.on_row(row);
    if (request.rows != nullptr) request.rows->push_back(std::move(row));
  };
  return client->call(request.method, request.args, take, request.deadline_ms);
}

Result<json::value> ClusterLink::repeat(const Request& request, Patience&& waiting) {
  return repeat(request, waiting);
}

Result<json::value> ClusterLink::repeat(const Request& request, Patience& waiting) {
  for (was_repeated_ = false;; was_repeated_ = true) {
    answered_by_ = node_;
    Result<json::value> result = attempt(node_, request);
    if (result || members_.empty()) return result;
    // A session that has ended, as after a long wait for a pipe, is replaced like a lost one.
    if (result.error().code == Errc::unauthenticated)
      result = make_error(Errc::unavailable, result.error().text);
    else if (request.trusts_errors && may_pass(result.error()) &&
             result.error().cause != Cause::app_not_running && probe_node())
      return result;
    if (!waiting.retry(result.error())) return result;
    change_node();
  }
}

Result<json::value> ClusterLink::call(const std::string& method, const json::object& args,
                                      const std::string& preferred, Millis deadline_ms) {
  const Request request{method, args, deadline_ms};
  if (!preferred.empty() && preferred != node_ && !avoided_.contains(preferred)) {
    answered_by_ = preferred;
    was_repeated_ = false;
    if (auto result = attempt(preferred, request)) return result;
    clients_.erase(preferred);
    avoided_.insert(preferred);
  }
  return repeat(request, patience());
}

Result<json::value> ClusterLink::call_with_progress(const std::string& method,
                                                    const json::object& args,
                                                    const DescribeRow& describe) {
  Patience waiting = patience();
  Request request{method, args, timeout_of(invocation_)};
  request.on_row = [&](const json::object& row) {
    waiting.renew();
    progress_.report(describe(row));
  };
  return repeat(request, waiting);
}

Result<json::array> ClusterLink::list(const std::string& method, const json::object& args) {
  json::array rows;
  if (const auto listed = repeat({method, args, kCallMs, &rows}, patience()); !listed)
    return listed.error();
  return rows;
}

Result<json::value> ClusterLink::try_call(const std::string& method, const json::object& args,
                                          json::array* rows) {
  return attempt(node_, {method, args, kSingleAttemptMs, rows});
}

Outcome ClusterLink::ask(const std::string& method, const json::object& args, json::array* rows) {
  if (!invocation_.command->has(kApp)) print_own_banner(context_, invocation_);
  return print_answer(context_, invocation_,
                      repeat({method, args, timeout_of(invocation_), rows, true}, patience()));
}

Result<json::value> ClusterLink::watch(const Watch& watch) {
  const Millis limit = timeout_of(invocation_);
  const auto left = [&] { return std::max<Millis>(0, limit - progress_.elapsed_ms()); };
  for (bool is_first = true;; is_first = false) {
    auto status =
        repeat({watch.method, {}, watch.call_ms}, limit == 0 ? patience() : patience(left()));
    if (!status) return status;
    const Watch::Step step = watch.judge(*status, limit != 0 && left() == 0);
    if (!step) return step.error();
    const std::optional<std::string>& line = *step;
    if (!line) return status;
    if (progress_.due() || (is_first && watch.reports_at_once)) progress_.note(*line);
    context_.world.sleep_ms(watch.pause_ms);
  }
}

}  // namespace warren::ctl

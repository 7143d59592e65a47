#include "node/ctl/backup/cluster_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/backup/json_fields.h"

namespace warren::ctl {
namespace {

constexpr Millis kDefaultPatienceMs = 30'000, kRetryPauseMs = 100;
constexpr Millis kMemberConnectMs = 2'000, kSingleAttemptMs = 8'000;

bool may_pass(const Error& error) {
  return error.code == Errc::unavailable || error.code == Errc::timeout ||
         error.code == Errc::cancelled;
}

}  // namespace

std::set<backup::QueueName> ClusterCatalogue::exchange_stores() const {
  std::set<backup::QueueName> stores;
  for (const auto& [name, queue] : queues)
    if (name.delayed) stores.insert(name);
  return stores;
}

bool Patience::retry(const Error& error) {
  if (!may_pass(error)) return false;
  if (!failing_since_) failing_since_ = SteadyTime::clock::now();
  if (ms_since(*failing_since_) >= limit_ms_) return false;
  if (progress_.due()) progress_.note("Waiting: " + error.text);
  world_.sleep_ms(kRetryPauseMs);
  return true;
}

ClusterLink::ClusterLink(Context& context, Invocation invocation, Progress& progress)
    : world_(context.world),
      invocation_(std::move(invocation)),
      progress_(progress),
      cluster_id_(context.client->server().cluster_id),
      node_(context.node) {
  clients_[node_] = std::move(context.client);
}

Patience ClusterLink::patience(std::optional<Millis> limit_ms) const {
  Millis limit = timeout_of(invocation_);
  if (limit == 0) limit = kDefaultPatienceMs;
  if (invocation_.globals.timeout_infinite) limit = std::numeric_limits<Millis>::max();
  return {world_, progress_, std::min(limit, limit_ms.value_or(limit))};
}

transport::ControlClient* ClusterLink::client_of(const std::string& node) {
  std::unique_ptr<transport::ControlClient>& client = clients_[node];
  if (client != nullptr) return client.get();
  invocation_.globals.node = node;
  Context other{world_, nullptr, node, true};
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

Result<json::value> ClusterLink::call(const std::string& method, const json::object& args,
                                      const std::string& preferred, Millis deadline_ms) {
  if (!preferred.empty() && preferred != node_ && !avoided_.contains(preferred)) {
    if (transport::ControlClient* client = client_of(preferred)) {
      answered_by_ = preferred;
      if (auto result = client->call(method, args, {}, deadline_ms)) return result;
    }
    clients_.erase(preferred);
    avoided_.insert(preferred);
  }
  for (Patience waiting = patience();;) {
    transport::ControlClient* client = client_of(node_);
    answered_by_ = node_;
    Result<json::value> result =
        client != nullptr ? client->call(method, args, {}, deadline_ms)
                          : make_error(Errc::unavailable, "node " + node_ + " does not answer");
    if (result || members_.empty()) return result;
    // A session that has ended, as after a long wait for a pipe, is replaced like a lost one.
    if (result.error().code == Errc::unauthenticated)
      result = make_error(Errc::unavailable, result.error().text);
    if (!waiting.retry(result.error())) return result;
    change_node();
  }
}

Result<json::value> ClusterLink::try_call(const std::string& method, const json::object& args,
                                          json::array* rows) {
  transport::ControlClient* client = client_of(node_);
  if (client == nullptr) return make_error(Errc::unavailable, "node " + node_ + " does not answer");
  const auto take = [rows](json::object row) {
    if (rows != nullptr) rows->push_back(std::move(row));
  };
  return client->call(method, args, take, kSingleAttemptMs);
}

Result<ClusterCatalogue> ClusterLink::catalogue(const std::string& restore) {
  auto answer = call("backup_catalogue", {{"restore", restore}});
  if (!answer) return answer.error();
  ClusterCatalogue catalogue;
  for (const json::value& row : array_in(*answer, "queues")) {
    std::string type = backup::text_field(row, "type");
    const backup::QueueName name{backup::text_field(row, "vhost"), backup::text_field(row, "name"),
                                 type == "delayed"};
    catalogue.queues[name] = {number_in(row, "uid"), std::move(type)};
  }
  members_.clear();
  for (const json::value& node : array_in(*answer, "nodes"))
    if (node.is_string()) members_.emplace_back(node.get_string());
  if (members_.empty()) members_.push_back(node_);
  if (answer->is_object()) answer->get_object().erase("queues");
  catalogue.facts = std::move(*answer);
  return catalogue;
}

std::optional<Error> item_error(const json::value& item) {
  if (!item.is_object()) return make_error(Errc::internal, "the node's answer is not complete");
  const json::string* name = value_in(item, "error").if_string();
  if (name == nullptr) return std::nullopt;
  Error error{Errc::internal, backup::text_field(item, "text")};
  for (int code = 1; code <= static_cast<int>(Errc::internal); ++code)
    if (*name == errc_name(static_cast<Errc>(code))) error.code = static_cast<Errc>(code);
  return error;
}

Error about_queue(const backup::QueueName& queue, Error error) {
  error.text = fmt::format("{}: {}", describe(queue), error.text);
  return error;
}

}  // namespace warren::ctl

// Virtual hosts, and limits of virtual hosts and users.

#include <boost/json/value_from.hpp>

#include "base/lenient_values.h"
#include "base/plumbing/json_reader.h"
#include "base/plumbing/strings.h"
#include "node/http/handlers/cluster_sums.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

json::object vhost_json(const json::object& from, const ClusterSums& cluster) {
  json::object row = from;
  const ClusterSums::Totals totals = cluster.of(text_in(from, "name"));
  for (const json::object* part : {&totals.lengths, &totals.traffic})
    for (const auto& [name, value] : *part) row[name] = value;
  if (!totals.message_stats.empty()) row["message_stats"] = totals.message_stats;
  broker::Figure stored = number_in(from, "stored_bytes");
  stored += totals.unreported_bytes;
  for (const char* key : {"stored_bytes", "counts"}) row.erase(key);
  if (stored.is_known()) row["stored_bytes"] = *stored.value();
  cluster.explain_gaps(row, totals);
  // Every node has every vhost; those that do not run are left out, as nobody can say.
  json::object state;
  for (const auto& node : cluster.nodes())
    if (const auto* one = node.if_object(); one != nullptr && one->contains("totals"))
      state[text_view_in(*one, "name")] = "running";
  row["cluster_state"] = std::move(state);
  return row;
}

}  // namespace

void list_vhosts(const CallRef& call) {
  ClusterSums::gather(call, {{"for", "vhosts"}}, [call](std::string_view vhost) { return watches(call, vhost); }, [call](const auto& cluster) {
    auto rows = std::make_shared<json::array>(call->rows("list_vhosts", {}));
    call->list([call, rows, cluster, at = std::size_t{0}](Listing& out) mutable {
      if (at == rows->size()) return false;
      const json::object& row = (*rows)[at++].get_object();
      if (watches(call, text_view_in(row, "name"))) out.add(vhost_json(row, *cluster));
      return true;
    });
  });
}

void get_vhost(const CallRef& call) {
  if (!watches(call, call->at("name")))
    return call->fail(401, "not_authorised", "User not authorised to access virtual host");
  const std::string name = call->at("name");
  const json::object parts{{"for", "vhosts"}, {"vhost", name}};
  ClusterSums::gather(call, parts, [name](std::string_view vhost) { return vhost == name; }, [call, name](const auto& cluster) {
    const json::array rows = call->rows("list_vhosts", {{"only", name}});
    rows.empty() ? call->not_found() : call->ok(vhost_json(rows[0].as_object(), *cluster));
  });
}

void put_vhost(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  const std::string name = call->at("name");
  if (const auto* tags = body.if_contains("tags"); tags != nullptr && tags->is_string()) {
    const std::vector<std::string> words = split_words(tags->as_string(), ",");
    body["tags"] = json::array(words.begin(), words.end());
  }
  if (body.contains("defaultqueuetype")) body["default_queue_type"] = body["defaultqueuetype"];
  body["name"] = name;
  const bool existed = call->broker().catalogue().find_vhost(name) != nullptr;
  const bool tracing = body.contains("tracing") && lenient_bool(body["tracing"]).value_or(false);
  const auto trace = [call, name, existed, tracing, given = body.contains("tracing")] {
    if (!given) return call->created_or_updated(existed);
    call->run(tracing ? "trace_on" : "trace_off", {{"vhost", name}},
              [call, existed] { call->created_or_updated(existed); });
  };
  call->run("add_vhost", body, [call, name, existed, trace] {
    // The user who creates a vhost may use it, as in RabbitMQ. Tokens and remote backends have their own rights.
    if (existed || call->user.token != nullptr || call->user.remote != nullptr) return trace();
    json::object all{{"username", call->user.name}, {"vhost", name}};
    for (const char* what : {"configure", "write", "read"}) all[what] = ".*";
    call->run("set_permissions", all, trace);
  });
}

void delete_vhost(const CallRef& call) {
  call->run("delete_vhost", {{"name", call->at("name")}}, [call] { call->no_content(); });
}

/// A vhost runs wherever its node does.
void start_vhost(const CallRef& call) {
  const std::string node = call->at("node");
  if (node != call->node.settings().node_name && call->broker().catalogue().find_member(std::string_view(node)) == nullptr)
    return call->not_found();
  call->run("restart_vhost", {{"vhost", call->at("vhost")}}, [call] { call->no_content(); });
}

void protect_vhost(const CallRef& call) {
  call->run("enable_vhost_deletion_protection", {{"name", call->at("vhost")}}, [call] { call->no_content(); });
}

void unprotect_vhost(const CallRef& call) {
  call->run("disable_vhost_deletion_protection", {{"name", call->at("vhost")}}, [call] { call->no_content(); });
}

// ---- limits -------------------------------------------------------------------------------------

namespace {

/// The number in {"value": n}. False after a 400.
bool read_value(const CallRef& call, json::value& out) {
  json::object body;
  if (!call->read_body(body)) return false;
  const auto* value = body.if_contains("value");
  if (value == nullptr || !lenient_integer(*value))
    return call->fail(400, "bad_request", "value is not an integer"), false;
  out = *value;
  return true;
}

}  // namespace

void list_vhost_limits(const CallRef& call) {
  json::array out;
  for (const auto& name : call->vhosts()) {
    const auto& limits = call->broker().catalogue().find_vhost(name)->def.limits;
    if (!limits.empty())
      out.push_back(json::object{{"vhost", name}, {"value", json::value_from(limits)}});
  }
  call->list(std::move(out));
}

void put_vhost_limit(const CallRef& call) {
  json::value value;
  if (!read_value(call, value)) return;
  json::object limits =
      json::value_from(call->broker().catalogue().find_vhost(call->at("vhost"))->def.limits).as_object();
  limits[call->at("name")] = value;
  call->run("set_vhost_limits", {{"vhost", call->at("vhost")}, {"definition", limits}}, [call] { call->no_content(); });
}

void delete_vhost_limit(const CallRef& call) {
  json::object limits =
      json::value_from(call->broker().catalogue().find_vhost(call->at("vhost"))->def.limits).as_object();
  if (limits.erase(call->at("name")) == 0) return call->no_content();  // tools clear what may not be set
  call->run("set_vhost_limits", {{"vhost", call->at("vhost")}, {"definition", limits}}, [call] { call->no_content(); });
}

void list_user_limits(const CallRef& call) {
  if (call->parameters.contains("user") && call->broker().catalogue().find_user(call->at("user")) == nullptr)
    return call->not_found();
  json::array out;
  for (const auto& [name, user] : call->broker().catalogue().users()) {
    if (call->parameters.contains("user") && name != call->at("user")) continue;
    if (!user.limits.empty()) out.push_back(json::object{{"user", name}, {"value", json::value_from(user.limits)}});
  }
  call->list(std::move(out));
}

void put_user_limit(const CallRef& call) {
  json::value value;
  if (!read_value(call, value)) return;
  call->run("set_user_limits", {{"username", call->at("user")}, {"definition", json::object{{call->at("name"), value}}}},
            [call] { call->no_content(); });
}

void delete_user_limit(const CallRef& call) {
  call->run("clear_user_limits", {{"username", call->at("user")}, {"limit", call->at("name")}},
            [call] { call->no_content(); });
}

/// Monitors see all rows. Other users see those of their virtual hosts, and their own.
void list_quotas(const CallRef& call) {
  json::array out;
  for (json::value& row : call->rows("list_quotas", {})) {
    const std::string_view name = text_view_in(row.as_object(), "name");
    const bool of_vhost = text_view_in(row.as_object(), "scope") == "vhost";
    if (call->has_tag(Tag::monitoring) || (of_vhost ? call->sees(name) : name == call->user.name))
      out.push_back(std::move(row));
  }
  call->list(std::move(out));
}

}  // namespace warren::http

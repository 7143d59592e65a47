// Users, permissions and topic permissions.

#include "cluster/metadata/walk.h"
#include "node/control/admin_values.h"
#include "node/http/handlers/handlers.h"
#include "node/http/server/call.h"

#include <algorithm>
#include <boost/json/value_from.hpp>

namespace warren::http {

namespace json = boost::json;

namespace {

json::object user_json(const metadata::UserDef& user) {
  return {{"name", user.name}, {"password_hash", user.password_hash},
          {"hashing_algorithm", user.hashing_algorithm}, {"tags", server::strings_json(user.tags)},
          {"limits", json::value_from(user.limits)}};
}

json::object permission_json(const metadata::PermissionDef& p) {
  return {{"user", p.user}, {"vhost", p.vhost}, {"configure", p.configure}, {"write", p.write}, {"read", p.read}};
}

json::object topic_json(const metadata::TopicPermissionDef& p) {
  return {{"user", p.user}, {"vhost", p.vhost}, {"exchange", p.exchange}, {"write", p.write}, {"read", p.read}};
}

const metadata::UserDef* user_of(const CallRef& call) {
  const auto* user = call->broker().catalogue().find_user(call->at("user"));
  if (user == nullptr) call->not_found();
  return user;
}

/// Whether the row is of the vhost and user that the path names, if it names them.
template <class Row>
bool concerns(const CallRef& call, const Row& row) {
  return (!call->parameters.contains("vhost") || row.vhost == call->at("vhost")) &&
         (!call->parameters.contains("user") || row.user == call->at("user"));
}

}  // namespace

void list_users(const CallRef& call) {
  call->list([call, walk = metadata::Walk<std::string>()](Listing& out) mutable {
    return walk.some(call->broker().catalogue().users(), 1,
                     [&](const auto&, const auto& user) { out.add(user_json(user)); });
  });
}

void list_users_without_permissions(const CallRef& call) {
  std::set<std::string> with;
  for (const auto& p : call->broker().catalogue().permissions()) with.insert(p.user);
  call->list([call, with = std::move(with), walk = metadata::Walk<std::string>()](Listing& out) mutable {
    return walk.some(call->broker().catalogue().users(), 1, [&](const auto& name, const auto& user) {
      if (!with.contains(name)) out.add(user_json(user));
    });
  });
}

void get_user(const CallRef& call) {
  if (const auto* user = user_of(call)) call->ok(user_json(*user));
}

/// What is wrong with the fields of a user; empty when nothing is.
static std::string_view fault_of_user(const json::object& body) {
  const auto* tags = body.if_contains("tags");
  if (tags == nullptr) return "key_missing: tags";
  const auto is_text = [](const json::value& value) { return value.is_string(); };
  if (!is_text(*tags) && !(tags->is_array() && std::ranges::all_of(tags->get_array(), is_text)))
    return "tags are neither a string nor a list of strings";
  const auto* password = body.if_contains("password");
  const auto* hash = body.if_contains("password_hash");
  if (password != nullptr && hash != nullptr) return "both_password_and_password_hash_are_provided";
  if (password != nullptr && !is_text(*password)) return "password is not a string";
  return hash != nullptr && !is_text(*hash) ? "password_hash is not a string" : "";
}

void put_user(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  if (const auto fault = fault_of_user(body); !fault.empty()) return call->fail(400, "bad_request", fault);
  const bool existed = call->broker().catalogue().find_user(call->at("user")) != nullptr;
  body["username"] = call->at("user");
  call->run("put_user", body, [call, existed] { call->created_or_updated(existed); });
}

void delete_user(const CallRef& call) {
  if (user_of(call) != nullptr)
    call->run("delete_user", {{"username", call->at("user")}}, [call] { call->no_content(); });
}

void delete_users(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  const auto* users = body.if_contains("users");
  if (users == nullptr || !users->is_array()) return call->fail(400, "bad_request", "users is not a list");
  std::vector<metadata::Command> commands;
  for (const auto& name : users->as_array())
    if (name.is_string() && call->broker().catalogue().find_user(name.as_string()) != nullptr)
      commands.push_back(metadata::DeleteUser{std::string(name.as_string())});
  call->broker().apply_all(commands, [call](Result<void> result) {
    if (!result) return call->fail(result.error());
    call->no_content();
  }, actor_of(*call));
}

// ---- permissions --------------------------------------------------------------------------------

void list_permissions(const CallRef& call) {
  if (call->parameters.contains("user") && user_of(call) == nullptr) return;
  call->list([call, all = call->broker().catalogue().permissions(), at = std::size_t{0}](Listing& out) mutable {
    if (at < all.size() && concerns(call, all[at])) out.add(permission_json(all[at]));
    return ++at < all.size();
  });
}

void get_permission(const CallRef& call) {
  const auto* p = call->broker().catalogue().find_permission(call->at("user"), call->at("vhost"));
  if (p == nullptr) return call->not_found();
  call->ok(permission_json(*p));
}

void put_permission(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  for (const char* key : {"configure", "write", "read"})
    if (!body.contains(key)) return call->fail(400, "bad_request", std::string("key_missing: ") + key);
  const bool existed = call->broker().catalogue().find_permission(call->at("user"), call->at("vhost")) != nullptr;
  body["username"] = call->at("user");
  body["vhost"] = call->at("vhost");
  call->run("set_permissions", body, [call, existed] { call->created_or_updated(existed); });
}

void delete_permission(const CallRef& call) {
  if (call->broker().catalogue().find_permission(call->at("user"), call->at("vhost")) == nullptr)
    return call->not_found();
  call->run("clear_permissions", {{"username", call->at("user")}, {"vhost", call->at("vhost")}},
            [call] { call->no_content(); });
}

/// Whether the path names a user who has topic permissions there, or none; answers 404 when not.
static bool has_topic_permissions(const CallRef& call) {
  const auto& all = call->broker().catalogue().topic_permissions();
  const bool named = call->parameters.contains("user") && call->parameters.contains("vhost");
  if (!named || std::any_of(all.begin(), all.end(), [&](const auto& row) { return concerns(call, row); })) return true;
  call->not_found();
  return false;
}

void list_topic_permissions(const CallRef& call) {
  if (call->parameters.contains("user") && user_of(call) == nullptr) return;
  if (!has_topic_permissions(call)) return;
  call->list([call, all = call->broker().catalogue().topic_permissions(), at = std::size_t{0}](Listing& out) mutable {
    if (at < all.size() && concerns(call, all[at]) &&
        (!call->parameters.contains("exchange") || all[at].exchange == call->at("exchange")))
      out.add(topic_json(all[at]));
    return ++at < all.size();
  });
}

void put_topic_permission(const CallRef& call) {
  json::object body;
  if (!call->read_body(body)) return;
  const auto* exchange = body.if_contains("exchange");
  if (exchange == nullptr || !exchange->is_string()) return call->fail(400, "bad_request", "key_missing: exchange");
  const bool existed = call->broker().catalogue().find_topic_permission(
                           call->at("user"), call->at("vhost"), std::string(exchange->as_string())) != nullptr;
  body["username"] = call->at("user");
  body["vhost"] = call->at("vhost");
  call->run("set_topic_permissions", body, [call, existed] { call->created_or_updated(existed); });
}

void delete_topic_permission(const CallRef& call) {
  if (!has_topic_permissions(call)) return;
  call->run("clear_topic_permissions",
            {{"username", call->at("user")}, {"vhost", call->at("vhost")}, {"exchange", call->at("exchange")}},
            [call] { call->no_content(); });
}

}  // namespace warren::http

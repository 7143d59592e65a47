// Users, permissions, virtual hosts and their limits.

#include <boost/json/value_from.hpp>

#include "base/error_cause.h"
#include "base/lenient_values.h"
#include "base/plumbing/json_reader.h"
#include "cluster/transport/calls/call_args.h"
#include "node/access/passwords.h"
#include "node/broker/attribution.h"
#include "node/broker/deletion/unseen_copies.h"
#include "node/broker/quotas/limit_usage.h"
#include "node/broker/publish_holds.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"

#include <fmt/format.h>

namespace warren::server {

namespace json = boost::json;

namespace {

/// Applies a command in the name of the caller, and answers.
void apply(AdminCall& call, const metadata::Command& command) {
  broker::apply_as(call.broker(), call.sink->caller().for_events(), command, [sink = call.sink](Result<void> result) {
    if (!result) return sink->fail(result.error());
    sink->done(json::object{});
  });
}

void apply_each(AdminCall& call, const std::vector<metadata::Command>& commands) {
  call.broker().apply_all(commands, [sink = call.sink](Result<void> result) {
    if (!result) return sink->fail(result.error());
    sink->done(json::object{});
  }, call.sink->caller().for_events());
}

/// The named user; null after the call was failed.
const metadata::UserDef* user_of(AdminCall& call) {
  const std::string name = call.text("username");
  const auto* user = call.broker().catalogue().find_user(name);
  if (user == nullptr) call.sink->fail(Errc::not_found, fmt::format("User \"{}\" does not exist", name), Cause::no_such_user);
  return user;
}

Result<std::string> hashed(AdminCall& call, const std::string& algorithm, const std::string& user,
                           const std::string& password) {
  access::CredentialRule rule;
  const auto& settings = call.node.settings().access;
  if (settings.password_check == "min_password_length") {
    rule.kind = access::CredentialRule::Kind::min_password_length;
    rule.min_length = static_cast<std::size_t>(settings.password_min_length);
  } else if (settings.password_check == "regexp" || settings.password_check == "password_regexp") {
    rule.kind = access::CredentialRule::Kind::regexp;
    rule.pattern = settings.password_regexp;
  }
  if (auto valid = access::validate_credentials(rule, user, password); !valid) return valid.error();
  return access::hash_password(algorithm, password, [&](std::span<std::uint8_t> into) {
    call.app->random({reinterpret_cast<char*>(into.data()), into.size()});
  });
}

// ---- users --------------------------------------------------------------------------------------

void list_users(AdminCall& call) {
  for (const auto& [name, user] : call.broker().catalogue().users())
    if (!call.sink->row({{"user", name}, {"tags", strings_json(user.tags)}})) return;
  done(call);
}

void add_user(AdminCall& call) {
  metadata::UserDef user;
  user.name = call.text("username");
  if (call.broker().catalogue().find_user(user.name) != nullptr)
    return call.sink->fail(Errc::already_exists, fmt::format("User \"{}\" already exists", user.name));
  user.hashing_algorithm = call.text("hashing_algorithm", call.node.settings().access.password_hashing);
  user.password_hash = call.text("password_hash");
  if (user.password_hash.empty()) {
    auto hash = hashed(call, user.hashing_algorithm, user.name, call.text("password"));
    if (!hash) return call.sink->fail(hash.error());
    user.password_hash = *hash;
  } else if (auto valid = access::check_password_hash(user.hashing_algorithm, user.password_hash); !valid) {
    return call.sink->fail(valid.error());
  }
  apply(call, metadata::PutUser{std::move(user), true});
}

/// Makes or replaces a user in one step, as the management API does; "tags" also as words with commas.
void put_user(AdminCall& call) {
  metadata::UserDef user;
  if (const auto* found = call.broker().catalogue().find_user(call.text("username"))) user = *found;
  user.name = call.text("username");
  user.tags = texts_in(call.args, "tags");
  for (std::string_view left = call.args.contains("tags") && call.args.at("tags").is_string()
                                   ? std::string_view(call.args.at("tags").as_string()) : "";
       !left.empty();) {
    const auto comma = std::min(left.find(','), left.size());
    if (comma > 0) user.tags.emplace_back(left.substr(0, comma));
    left.remove_prefix(std::min(comma + 1, left.size()));
  }
  user.hashing_algorithm = call.text("hashing_algorithm", call.node.settings().access.password_hashing);
  user.password_hash = call.text("password_hash");
  if (call.args.contains("password")) {
    auto hash = hashed(call, user.hashing_algorithm, user.name, call.text("password"));
    if (!hash) return call.sink->fail(hash.error());
    user.password_hash = *hash;
  } else if (!user.password_hash.empty()) {
    if (auto valid = access::check_password_hash(user.hashing_algorithm, user.password_hash); !valid)
      return call.sink->fail(valid.error());
  }
  apply(call, metadata::PutUser{std::move(user), false});
}

void delete_user(AdminCall& call) {
  if (const auto* user = user_of(call)) apply(call, metadata::DeleteUser{user->name});
}

void change_password(AdminCall& call) {
  const auto* found = user_of(call);
  if (found == nullptr) return;
  metadata::UserDef user = *found;
  user.hashing_algorithm = call.node.settings().access.password_hashing;
  auto hash = hashed(call, user.hashing_algorithm, user.name, call.text("password"));
  if (!hash) return call.sink->fail(hash.error());
  user.password_hash = *hash;
  apply(call, metadata::PutUser{std::move(user), false});
}

void clear_password(AdminCall& call) {
  const auto* found = user_of(call);
  if (found == nullptr) return;
  metadata::UserDef user = *found;
  user.password_hash.clear();
  apply(call, metadata::PutUser{std::move(user), false});
}

void authenticate_user(AdminCall& call) {
  call.broker().access().logins().log_in(
      {call.text("username"), call.text("password")}, {true}, call.broker().wall_ms() / 1000,
      [call](const Result<access::Identity>& user) mutable {
        if (user) return done(call);
        call.sink->fail(user.error());
      });
}

void clear_auth_cache(AdminCall& call) {
  call.broker().access().logins().clear_caches();
  done(call);
}

void set_user_tags(AdminCall& call) {
  const auto* found = user_of(call);
  if (found == nullptr) return;
  metadata::UserDef user = *found;
  user.tags = texts_in(call.args, "tags");
  apply(call, metadata::PutUser{std::move(user), false});
}

// ---- permissions --------------------------------------------------------------------------------

/// The three patterns of a permission, checked.
bool patterns_ok(AdminCall& call, std::initializer_list<const char*> keys) {
  for (const char* key : keys) {
    auto valid = access::check_pattern(call.text(key));
    if (valid) continue;
    call.sink->fail(Errc::invalid_argument, fmt::format("invalid {} pattern '{}': {}", key, call.text(key),
                                                        valid.error().text));
    return false;
  }
  return true;
}

void set_permissions(AdminCall& call) {
  if (user_of(call) == nullptr || !patterns_ok(call, {"configure", "write", "read"})) return;
  apply(call, metadata::PutPermission{{call.text("username"), call.vhost(), call.text("configure"),
                                       call.text("write"), call.text("read")}});
}

void set_permissions_globally(AdminCall& call) {
  if (user_of(call) == nullptr || !patterns_ok(call, {"configure", "write", "read"})) return;
  std::vector<metadata::Command> commands;
  for (const auto& [name, vhost] : call.broker().catalogue().vhosts())
    commands.push_back(metadata::PutPermission{{call.text("username"), name, call.text("configure"),
                                                call.text("write"), call.text("read")}});
  apply_each(call, commands);
}

void clear_permissions(AdminCall& call) {
  if (user_of(call) == nullptr) return;
  if (call.broker().catalogue().find_permission(call.text("username"), call.vhost()) == nullptr) return done(call);
  apply(call, metadata::DeletePermission{call.text("username"), call.vhost()});
}

void list_permissions(AdminCall& call) {
  for (const auto& p : call.broker().catalogue().permissions())
    if (p.vhost == call.vhost())
      call.sink->row({{"user", p.user}, {"configure", p.configure}, {"write", p.write}, {"read", p.read}});
  done(call);
}

void list_user_permissions(AdminCall& call) {
  if (user_of(call) == nullptr) return;
  for (const auto& p : call.broker().catalogue().permissions())
    if (p.user == call.text("username"))
      call.sink->row({{"vhost", p.vhost}, {"configure", p.configure}, {"write", p.write}, {"read", p.read}});
  done(call);
}

void set_topic_permissions(AdminCall& call) {
  if (user_of(call) == nullptr || !patterns_ok(call, {"write", "read"})) return;
  apply(call, metadata::PutTopicPermission{{call.text("username"), call.vhost(), call.text("exchange"),
                                            call.text("write"), call.text("read")}});
}

void clear_topic_permissions(AdminCall& call) {
  if (user_of(call) == nullptr) return;
  apply(call, metadata::DeleteTopicPermission{call.text("username"), call.vhost(), call.text("exchange")});
}

void list_topic_permissions(AdminCall& call) {
  for (const auto& p : call.broker().catalogue().topic_permissions())
    if (p.vhost == call.vhost())
      call.sink->row({{"user", p.user}, {"exchange", p.exchange}, {"write", p.write}, {"read", p.read}});
  done(call);
}

void list_user_topic_permissions(AdminCall& call) {
  if (user_of(call) == nullptr) return;
  for (const auto& p : call.broker().catalogue().topic_permissions())
    if (p.user == call.text("username"))
      call.sink->row({{"vhost", p.vhost}, {"exchange", p.exchange}, {"write", p.write}, {"read", p.read}});
  done(call);
}

// ---- virtual hosts ------------------------------------------------------------------------------

/// Ends a listing whose `column` has stored bytes.
void done_with_stored_bytes(AdminCall& call, std::string_view column, bool is_exact) {
  if (is_exact || !transport::wanted_columns(call.args).contains(column)) return done(call);
  call.sink->done(json::object{{"table_warning", "some queues are unavailable, and their bytes are missing (see the column 'counts')"}});
}

void list_vhosts(AdminCall& call) {
  const broker::StoredBytes stored_bytes(call.broker());
  bool is_exact = true;
  const auto& all = call.broker().catalogue().vhosts();
  const auto chosen = call.args.contains("only") ? all.equal_range(call.text("only")) : std::pair(all.begin(), all.end());
  for (auto at = chosen.first; at != chosen.second; ++at) {
    const auto& [name, vhost] = *at;
    const auto& def = vhost.def;
    const std::string& node = call.node.settings().node_name;
    json::object facts{{"description", def.description}, {"tags", strings_json(def.tags)}};
    std::string queue_type = def.default_queue_type;
    if (queue_type.empty() && call.broker().catalogue().cluster().level >= metadata::CompatLevel::v4_2)
      queue_type = metadata::queue_type_name(
          metadata::parse_queue_type(call.broker().options().default_queue_type).value_or(metadata::QueueType::classic));
    if (!queue_type.empty()) facts["default_queue_type"] = queue_type;
    if (def.protected_from_deletion) facts["protected_from_deletion"] = true;
    json::object row{{"name", name}, {"description", def.description}, {"tags", strings_json(def.tags)},
                    {"default_queue_type", queue_type.empty() ? "undefined" : queue_type},
                    {"protected_from_deletion", def.protected_from_deletion}, {"tracing", def.tracing},
                    {"cluster_state", json::object{{node, "running"}}},
                    {"metadata", std::move(facts)}};
    put_figure(row, "stored_bytes", stored_bytes.of(name));
    is_exact = is_exact && !row.contains("counts");
    call.sink->row(row);
  }
  done_with_stored_bytes(call, "stored_bytes", is_exact);
}

void change_vhost(AdminCall& call, const std::string& name,
                  const std::function<void(metadata::VhostDef&)>& change) {
  const auto* vhost = call.broker().catalogue().find_vhost(name);
  if (vhost == nullptr)
    return call.sink->fail(Errc::not_found, fmt::format("Virtual host '{}' does not exist", name), Cause::no_such_vhost);
  metadata::VhostDef def = vhost->def;
  change(def);
  apply(call, metadata::PutVhost{std::move(def)});
}

void read_vhost_metadata(AdminCall& call, metadata::VhostDef& def) {
  if (call.args.contains("description")) def.description = call.text("description");
  if (call.args.contains("tags")) def.tags = texts_in(call.args, "tags");
  if (call.args.contains("default_queue_type")) def.default_queue_type = call.text("default_queue_type");
}

/// False after the call was failed.
bool default_queue_type_ok(AdminCall& call) {
  const std::string type = call.text("default_queue_type");
  if (type.empty() || type == "undefined" || metadata::parse_queue_type(type)) return true;
  call.sink->fail(Errc::invalid_argument, fmt::format("Unsupported queue type: '{}'", type));
  return false;
}

void add_vhost(AdminCall& call) {
  if (!default_queue_type_ok(call)) return;
  metadata::VhostDef def;
  def.name = call.text("name");
  if (const auto* existing = call.broker().catalogue().find_vhost(def.name)) def = existing->def;
  read_vhost_metadata(call, def);
  if (const auto* given = call.args.if_contains("protected_from_deletion"))
    def.protected_from_deletion = lenient_bool(*given).value_or(def.protected_from_deletion);
  apply(call, metadata::PutVhost{std::move(def)});
}

void delete_vhost(AdminCall& call) {
  const std::string name = call.text("name");
  if (call.broker().catalogue().find_vhost(name) == nullptr)
    return call.sink->fail(Errc::not_found, fmt::format("Virtual host '{}' does not exist", name), Cause::no_such_vhost);
  if (!call.flag("force")) return apply(call, metadata::DeleteVhost{name});
  broker::force_deletions(call.broker(), call.sink->caller().for_events(), {metadata::DeleteVhost{name}},
                          [sink = call.sink](const Result<void>& result) {
                            result ? sink->done(json::object{}) : sink->fail(result.error());
                          });
}

void update_vhost_metadata(AdminCall& call) {
  if (!default_queue_type_ok(call)) return;
  change_vhost(call, call.text("name"), [&](metadata::VhostDef& def) { read_vhost_metadata(call, def); });
}

template <bool on>
void protect(AdminCall& call) {
  change_vhost(call, call.text("name"), [](metadata::VhostDef& def) { def.protected_from_deletion = on; });
}

template <bool on>
void trace(AdminCall& call) {
  change_vhost(call, call.vhost(), [](metadata::VhostDef& def) { def.tracing = on; });
}

// ---- limits -------------------------------------------------------------------------------------

/// A JSON object of integers.
Result<std::map<std::string, std::int64_t>> limits_of(AdminCall& call, const char* kind) {
  std::map<std::string, std::int64_t> limits;
  const auto* value = call.args.if_contains("definition");
  if (value != nullptr && value->is_array() && value->get_array().empty()) return limits;
  if (value == nullptr || !value->is_object())
    return make_error(Errc::invalid_argument, "the definition is not a JSON object");
  for (const auto& [name, limit] : value->as_object()) {
    const auto number = lenient_integer(limit);
    if (!number)
      return make_error(Errc::invalid_argument, fmt::format("the value of '{}' is not an integer", std::string_view(name)));
    limits[name] = *number;
  }
  if (auto valid = access::check_limit_names(kind, limits); !valid) return valid.error();
  return limits;
}

void set_user_limits(AdminCall& call) {
  const auto* found = user_of(call);
  if (found == nullptr) return;
  auto limits = limits_of(call, "user");
  if (!limits) return call.sink->fail(limits.error());
  metadata::UserDef user = *found;
  for (const auto& [name, limit] : *limits) user.limits[name] = limit;
  apply(call, metadata::PutUser{std::move(user), false});
}

void clear_user_limits(AdminCall& call) {
  const auto* found = user_of(call);
  if (found == nullptr) return;
  metadata::UserDef user = *found;
  const std::string which = call.text("limit", "all");
  if (which == "all")
    user.limits.clear();
  else
    user.limits.erase(which);
  apply(call, metadata::PutUser{std::move(user), false});
}

void list_user_limits(AdminCall& call) {
  if (!call.flag("global") && call.args.contains("username") && user_of(call) == nullptr) return;
  for (const auto& [name, user] : call.broker().catalogue().users()) {
    if (!call.flag("global") && name != call.text("username", name)) continue;
    if (!user.limits.empty()) call.sink->row({{"user", name}, {"limits", json::value_from(user.limits)}});
  }
  done(call);
}

void set_vhost_limits(AdminCall& call) {
  auto limits = limits_of(call, "vhost");
  if (!limits) return call.sink->fail(limits.error());
  change_vhost(call, call.vhost(), [&](metadata::VhostDef& def) { def.limits = *limits; });
}

void clear_vhost_limits(AdminCall& call) {
  change_vhost(call, call.vhost(), [](metadata::VhostDef& def) { def.limits.clear(); });
}

void list_vhost_limits(AdminCall& call) {
  if (!call.flag("global") && call.broker().catalogue().find_vhost(call.vhost()) == nullptr)
    return call.sink->fail(Errc::not_found, fmt::format("Virtual host '{}' does not exist", call.vhost()), Cause::no_such_vhost);
  for (const auto& [name, vhost] : call.broker().catalogue().vhosts())
    if ((call.flag("global") || name == call.vhost()) && !vhost.def.limits.empty())
      call.sink->row({{"vhost", name}, {"limits", json::value_from(vhost.def.limits)}});
  done(call);
}

void list_quotas(AdminCall& call) {
  bool is_exact = true;
  for (const broker::LimitUsage& one : broker::limit_usage(call.broker())) {
    json::object row{{"scope", one.scope_name()}, {"name", one.name}, {"limit", one.limit}, {"value", one.value}};
    put_figure(row, "used", one.used);
    row["waiting_publishers"] = one.waiting;
    is_exact = is_exact && one.used.is_exact();
    call.sink->row(row);
  }
  done_with_stored_bytes(call, "used", is_exact);
}

json::object counts_row(const std::string& protocol, const broker::LoginCounts::Count& count) {
  return {{"protocol", protocol}, {"auth_attempts", count.succeeded + count.failed},
          {"auth_attempts_failed", count.failed}, {"auth_attempts_succeeded", count.succeeded}};
}

void list_auth_attempts(AdminCall& call) {
  const auto& logins = call.broker().logins();
  if (call.flag("by_source")) {
    for (const auto& [source, count] : logins.by_source()) {
      json::object row = counts_row(source.protocol, count);
      row["remote_address"] = source.address;
      row["username"] = source.user;
      if (!call.sink->row(row)) return;
    }
  } else {
    for (const auto& [protocol, count] : logins.by_protocol()) call.sink->row(counts_row(protocol, count));
  }
  done(call);
}

template <bool kOn>
void track_auth_sources(AdminCall& call) {
  call.broker().logins().track_sources(kOn);
  done(call);
}

void reset_auth_attempts(AdminCall& call) {
  call.broker().logins().reset();
  done(call);
}

}  // namespace

void add_access_methods(AdminTable& table) {
  const auto app = [&table](const char* name, void (*run)(AdminCall&)) { table[name] = {Needs::app, run}; };
  const auto in_vhost = [&table](const char* name, void (*run)(AdminCall&)) {
    table[name] = {Needs::app_and_vhost, run};
  };
  table["list_users"] = reading(Needs::app, list_users);
  app("add_user", add_user);
  app("put_user", put_user);
  app("delete_user", delete_user);
  app("change_password", change_password);
  app("clear_password", clear_password);
  table["authenticate_user"] = reading(Needs::app, authenticate_user, Awaits::catalogue);
  app("set_user_tags", set_user_tags);
  app("set_user_limits", set_user_limits);
  app("clear_user_limits", clear_user_limits);
  table["list_user_limits"] = reading(Needs::app, list_user_limits);
  in_vhost("set_permissions", set_permissions);
  app("set_permissions_globally", set_permissions_globally);
  in_vhost("clear_permissions", clear_permissions);
  table["list_permissions"] = reading(Needs::app_and_vhost, list_permissions);
  table["list_user_permissions"] = reading(Needs::app, list_user_permissions);
  in_vhost("set_topic_permissions", set_topic_permissions);
  in_vhost("clear_topic_permissions", clear_topic_permissions);
  table["list_topic_permissions"] = reading(Needs::app_and_vhost, list_topic_permissions);
  table["list_user_topic_permissions"] = reading(Needs::app, list_user_topic_permissions);
  table["list_vhosts"] = reading(Needs::app, list_vhosts);
  app("add_vhost", add_vhost);
  app("delete_vhost", delete_vhost);
  app("update_vhost_metadata", update_vhost_metadata);
  app("set_vhost_tags", update_vhost_metadata);
  app("enable_vhost_deletion_protection", protect<true>);
  app("disable_vhost_deletion_protection", protect<false>);
  in_vhost("restart_vhost", done);
  in_vhost("trace_on", trace<true>);
  in_vhost("trace_off", trace<false>);
  in_vhost("set_vhost_limits", set_vhost_limits);
  in_vhost("clear_vhost_limits", clear_vhost_limits);
  table["list_vhost_limits"] = reading(Needs::app, list_vhost_limits);
  table["list_quotas"] = reading(Needs::app, list_quotas);
  table["list_node_auth_attempt_stats"] = reading(Needs::app, list_auth_attempts);
  app("enable_auth_attempt_source_tracking", track_auth_sources<true>);
  app("disable_auth_attempt_source_tracking", track_auth_sources<false>);
  app("clear_auth_backend_cache", clear_auth_cache);
  app("reset_node_auth_attempt_metrics", reset_auth_attempts);
}

}  // namespace warren::server

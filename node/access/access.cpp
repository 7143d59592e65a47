#include "node/access/access.h"

#include "base/assert.h"
#include "base/error_cause.h"
#include "node/access/limit_names.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <span>

namespace warren::access {

namespace {

constexpr std::string_view kDefaultExchangeName = "amq.default";  // as permissions see it

std::string_view permission_name(std::string_view resource) {
  return resource.empty() ? kDefaultExchangeName : resource;
}

/// Text as a pattern that matches just it.
std::string quoted(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte == 0) {
      out += "\\x00";
      continue;
    }
    if (byte < 128 && std::isalnum(byte) == 0 && c != '_') out += '\\';
    out += c;
  }
  return out;
}

bool has_wildcard_word(std::string_view value) {
  const std::string words = fmt::format(".{}.", value);
  return words.find(".*.") != words.npos || words.find(".#.") != words.npos;
}

/// The variable stays as it is if it has no value, or if its value would be a wildcard in a binding
/// key. Either value would open the topics of all other clients.
void expand(std::string& pattern, std::string_view variable, std::string_view value,
            Permission permission) {
  if (value.empty() || (permission == Permission::read && has_wildcard_word(value))) return;
  const std::string text = quoted(value);
  for (auto at = pattern.find(variable); at != pattern.npos;
       at = pattern.find(variable, at + text.size()))
    pattern.replace(at, variable.size(), text);
}

}  // namespace

std::optional<std::uint64_t> limit_of(const std::map<std::string, std::int64_t>& limits,
                                      const char* name) {
  const auto at = limits.find(name);
  if (at == limits.end() || at->second < 0) return std::nullopt;
  return static_cast<std::uint64_t>(at->second);
}

Access::Access(const metadata::Catalogue& catalogue, AccessOptions options)
    : catalogue_(catalogue), logins_(catalogue, std::move(options.logins)), patterns_(kPatternsMax, options.match_limit) {}

bool Access::can_access_vhost(const Identity& who, std::string_view vhost) const {
  if (who.remote) return false;
  if (who.token) return who.token->enters(vhost);
  return catalogue_.find_permission(who.name, vhost) != nullptr;
}

bool Access::can(const Identity& who, std::string_view vhost, Permission permission,
                 std::string_view resource_name) {
  const std::string_view name = permission_name(resource_name);
  if (who.remote) return false;
  if (who.token) return who.token->can(vhost, permission, name);
  const metadata::PermissionDef* def = catalogue_.find_permission(who.name, vhost);
  if (def == nullptr) return false;
  const std::string* pattern = nullptr;
  switch (permission) {
    case Permission::configure: pattern = &def->configure; break;
    case Permission::write: pattern = &def->write; break;
    case Permission::read: pattern = &def->read; break;
  }
  WARREN_ASSERT(pattern != nullptr);
  if (pattern->empty()) return false;  // ^$, and no resource has an empty name
  if (*pattern == ".*") return true;
  return patterns_.matches(*pattern, name);
}

bool Access::can_use_topic(const Identity& who, std::string_view vhost,
                           std::string_view exchange, std::string_view routing_key,
                           Permission permission, const TopicContext& context) {
  WARREN_ASSERT(permission != Permission::configure);
  if (who.remote) return false;
  if (who.token) return who.token->can_use_topic(vhost, permission_name(exchange), routing_key, permission);
  const std::string& user = who.name;
  const metadata::TopicPermissionDef* def =
      catalogue_.find_topic_permission(user, vhost, exchange);
  if (def == nullptr) return true;
  std::string pattern = permission == Permission::write ? def->write : def->read;
  if (pattern.empty()) pattern = "^$";
  if (pattern.find('{') != pattern.npos) {
    expand(pattern, "{username}", user, permission);
    expand(pattern, "{vhost}", vhost, permission);
    expand(pattern, "{client_id}", context.client_id, permission);
  }
  return patterns_.matches(pattern, routing_key);
}

Result<void> Access::require_vhost(const Identity& who, std::string_view vhost) const {
  const auto granted = who.remote ? who.remote->allows_vhost(vhost) : can_access_vhost(who, vhost);
  if (!granted) return pending_error();
  if (*granted) return {};
  return refusal_error(who.remote.get(),
                       fmt::format("access to vhost '{}' refused for user '{}'", vhost, who.name));
}

Result<void> Access::require(const Identity& who, std::string_view vhost, Permission permission,
                             ResourceKind kind, std::string_view resource_name) {
  const auto granted = who.remote ? who.remote->allows_resource(vhost, permission, kind, permission_name(resource_name))
                                  : can(who, vhost, permission, resource_name);
  if (!granted) return pending_error();
  if (*granted) return {};
  return refusal_error(who.remote.get(), refused_text(permission, kind, resource_name, vhost, who.name));
}

Result<void> Access::require_topic(const Identity& who, std::string_view vhost,
                                   std::string_view exchange, std::string_view routing_key,
                                   Permission permission, const TopicContext& context) {
  const auto granted =
      who.remote ? who.remote->allows_topic(vhost, permission, permission_name(exchange), routing_key)
                 : can_use_topic(who, vhost, exchange, routing_key, permission, context);
  if (!granted) return pending_error();
  if (*granted) return {};
  Error refusal = refusal_error(
      who.remote.get(),
      fmt::format("access to topic '{}' in exchange '{}' in vhost '{}' refused for user '{}'",
                  routing_key, permission_name(exchange), vhost, who.name));
  if (!is_backend_failure(refusal)) refusal.cause = Cause::topic_refused;
  return refusal;
}

std::vector<std::string> Access::tags(const Identity& who) const {
  if (who.remote) return who.remote->tags();
  std::vector<std::string> all;
  if (who.token)
    all = who.token->tags;
  else if (const metadata::UserDef* def = catalogue_.find_user(who.name))
    all = def->tags;
  for (const std::string& tag : who.added_tags)
    if (std::find(all.begin(), all.end(), tag) == all.end()) all.push_back(tag);
  return all;
}

bool Access::has_tag(const Identity& who, std::string_view tag) const {
  const auto all = tags(who);
  return std::find(all.begin(), all.end(), tag) != all.end();
}

Result<void> Access::check_user_id(const Identity& who, std::string_view claimed) const {
  if (claimed == who.name || has_tag(who, "impersonator")) return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("user_id property set to '{}' but authenticated user was '{}'",
                                claimed, who.name));
}

Result<void> Access::check_vhost_connections(std::string_view user, std::string_view vhost,
                                             std::uint64_t now) const {
  const metadata::Vhost* in = catalogue_.find_vhost(vhost);
  if (in == nullptr) return {};
  const auto limit = limit_of(in->def.limits, "max-connections");
  if (!limit || now < *limit) return {};
  return make_error(
      Errc::exhausted,
      fmt::format("access to vhost '{}' refused for user '{}': connection limit ({}) is reached",
                  vhost, user, *limit));
}

Result<void> Access::check_user_connections(std::string_view user, std::uint64_t now) const {
  const metadata::UserDef* def = catalogue_.find_user(user);
  if (def == nullptr) return {};
  const auto limit = limit_of(def->limits, "max-connections");
  if (!limit || now < *limit) return {};
  return make_error(
      Errc::exhausted,
      fmt::format("connection refused for user '{}': user connection limit ({}) is reached", user,
                  *limit));
}

Result<void> Access::check_user_channels(std::string_view user, std::uint64_t now) const {
  const metadata::UserDef* def = catalogue_.find_user(user);
  if (def == nullptr) return {};
  const auto limit = limit_of(def->limits, "max-channels");
  if (!limit || now < *limit) return {};
  return make_error(Errc::exhausted,
                    fmt::format("number of channels opened for user '{}' has reached the maximum "
                                "allowed user limit of ({})",
                                user, *limit));
}

std::string refused_text(Permission permission, ResourceKind kind, std::string_view name,
                         std::string_view vhost, std::string_view user) {
  const char* wanted = permission == Permission::configure ? "configure"
                       : permission == Permission::write   ? "write"
                                                           : "read";
  return fmt::format("{} access to {} '{}' in vhost '{}' refused for user '{}'", wanted,
                     kind == ResourceKind::queue ? "queue" : "exchange", permission_name(name),
                     vhost, user);
}

Result<void> check_limit_names(std::string_view kind,
                               const std::map<std::string, std::int64_t>& limits) {
  using Names = std::span<const std::string_view>;
  const Names known = kind == "vhost" ? Names(kVhostLimitNames) : Names(kUserLimitNames);
  for (const auto& [name, value] : limits)
    if (std::ranges::find(known, name) == known.end())
      return make_error(Errc::invalid_argument,
                        fmt::format("unknown {} limit '{}'; known: {}", kind, name, fmt::join(known, ", ")));
  return {};
}

}  // namespace warren::access

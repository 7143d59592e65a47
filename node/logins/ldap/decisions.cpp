#include "node/logins/ldap/decisions.h"

#include <fmt/core.h>

#include <memory>
#include <utility>

#include "node/logins/ldap/evaluator.h"
#include "node/logins/ldap/variables.h"

namespace warren::logins::ldap {

namespace {

using About = access::PermissionQuestion::About;

struct UserState {
  std::string dn;
  Account account;  ///< runs the user's queries
};

/// A refusal of a configured account is a failure of the backend, not a refusal of the user.
Error failure_of_account(const Error& error, std::string_view setting) {
  if (error.code != Errc::unauthenticated) return error;
  return make_error(Errc::unavailable,
                    fmt::format("the LDAP server refuses the account of auth_ldap.{}", setting));
}

/// Stands in for a lookup that did not find exactly one entry. The pattern's result counts only if
/// the pattern itself is a distinguished name below the base, so a client cannot name another
/// entry.
Result<std::string> dn_by_pattern_below_base(const config::LdapSettings& settings,
                                             const Variables& variables) {
  std::string dn = fill_dn(settings.user_dn_pattern, variables);
  // A bind under another name proves nothing about this one.
  const bool binds_as_dn = settings.user_bind_pattern.empty() || settings.dn_lookup_bind;
  if (binds_as_dn && settings.user_dn_pattern.find('=') != std::string::npos &&
      is_in_subtree(dn, settings.dn_lookup_base))
    return dn;
  return make_error(Errc::unauthenticated,
                    "the name does not match exactly one entry below auth_ldap.dn_lookup_base");
}

Result<std::string> dn_of_user(const config::LdapSettings& settings, Directory& directory,
                               const Account& account, const Variables& variables) {
  if (settings.dn_lookup_attribute.empty()) return fill_dn(settings.user_dn_pattern, variables);
  auto found = directory.search(account, {.base = settings.dn_lookup_base,
                                          .scope = Search::Scope::subtree,
                                          .attribute = settings.dn_lookup_attribute,
                                          .value = fill_text(settings.user_dn_pattern, variables)});
  if (!found && found.error().code == Errc::not_found)
    return make_error(Errc::unavailable,
                      fmt::format("the LDAP server does not show auth_ldap.dn_lookup_base '{}'",
                                  settings.dn_lookup_base));
  if (!found) return failure_of_account(found.error(), "dn_lookup_bind");
  if (found->size() != 1) return dn_by_pattern_below_base(settings, variables);
  return std::move(found->front().dn);
}

Result<UserState> check_password(const config::LdapSettings& settings, Directory& directory,
                                 const Variables& variables, const std::string& password) {
  if (!settings.dn_lookup_attribute.empty() && settings.dn_lookup_bind) {
    const auto dn = dn_of_user(settings, directory, *settings.dn_lookup_bind, variables);
    if (!dn) return dn.error();
    const Account own{*dn, password};
    if (const auto bound = directory.bind(own); !bound) return bound.error();
    return UserState{*dn, settings.other_bind.value_or(own)};
  }
  const std::string& pattern =
      settings.user_bind_pattern.empty() ? settings.user_dn_pattern : settings.user_bind_pattern;
  const Account own{fill_dn(pattern, variables), password};
  if (const auto bound = directory.bind(own); !bound) return bound.error();
  const auto dn = dn_of_user(settings, directory, own, variables);
  if (!dn) return dn.error();
  return UserState{*dn, settings.other_bind.value_or(own)};
}

Result<UserState> look_up_without_password(const config::LdapSettings& settings,
                                           Directory& directory, const Variables& variables) {
  if (!settings.other_bind)
    return make_error(Errc::unauthenticated,
                      "a login without a password needs auth_ldap.other_bind");
  if (const auto bound = directory.bind(*settings.other_bind); !bound)
    return failure_of_account(bound.error(), "other_bind");
  const auto dn = dn_of_user(settings, directory,
                             settings.dn_lookup_bind.value_or(*settings.other_bind), variables);
  if (!dn) return dn.error();
  // No bind has shown that the user exists, and the default queries would allow everything.
  const auto entry = directory.search(*settings.other_bind, {.base = *dn});
  if (!entry && entry.error().code != Errc::not_found)
    return failure_of_account(entry.error(), "other_bind");
  if (!entry || entry->empty())
    return make_error(Errc::unauthenticated,
                      "the LDAP server shows no entry of this user to auth_ldap.other_bind");
  return UserState{*dn, *settings.other_bind};
}

const char* permission_word(access::Permission permission) {
  if (permission == access::Permission::configure) return "configure";
  return permission == access::Permission::write ? "write" : "read";
}

const char* resource_word(const access::PermissionQuestion& question) {
  if (question.about == About::topic) return "topic";
  return question.kind == access::ResourceKind::queue ? "queue" : "exchange";
}

void add_question(const access::PermissionQuestion& question, Variables& out) {
  out["vhost"] = question.vhost;
  if (!question.client_id.empty()) out["client_id"] = question.client_id;
  if (question.about == About::vhost) return;
  out["resource"] = resource_word(question);
  out["name"] = question.name;
  out["permission"] = permission_word(question.permission);
  if (question.about != About::topic) return;
  out["routing_key"] = question.routing_key;
  for (const std::string name : {"username", "vhost", "client_id"})
    if (const auto found = out.find(name); found != out.end())
      out["variable_map." + name] = found->second;
}

}  // namespace

Result<access::RemoteUser> log_in(const config::LdapSettings& settings, Directory& directory,
                                  const access::LoginRequest& request) {
  // A server takes a bind with an empty name or password as anonymous access (RFC 4513, 5.1).
  if (request.user.empty() || (request.password && request.password->empty()))
    return make_error(Errc::unauthenticated, "an empty name or password is not allowed");
  Variables variables = variables_of_user(request.user);
  auto state = request.password ? check_password(settings, directory, variables, *request.password)
                                : look_up_without_password(settings, directory, variables);
  if (!state) return state.error();
  if (request.password && settings.other_bind)
    if (const auto bound = directory.bind(*settings.other_bind); !bound)
      return failure_of_account(bound.error(), "other_bind");

  variables["user_dn"] = state->dn;
  if (!request.origin.vhost.empty()) variables["vhost"] = request.origin.vhost;
  access::RemoteUser user{.name = request.user};
  Evaluator evaluator(directory, state->account, variables, settings.group_lookup_base);
  for (const auto& [tag, query] : settings.tag_queries) {
    const auto granted = evaluator.allows(query);
    if (!granted) return granted.error();
    if (*granted) user.tags.push_back(tag);
  }
  user.state = std::make_shared<UserState>(*state);
  return user;
}

const config::LdapQuery& query_for(const config::LdapSettings& settings,
                                   const access::PermissionQuestion& question) {
  if (question.about == About::vhost) return settings.vhost_access;
  return question.about == About::topic ? settings.topic_access : settings.resource_access;
}

Result<bool> permits(const config::LdapSettings& settings, Directory& directory,
                     const access::RemoteUser& user, const access::PermissionQuestion& question) {
  const auto* state = static_cast<const UserState*>(user.state.get());
  if (state == nullptr) return false;
  Variables variables = variables_of_user(user.name);
  variables["user_dn"] = state->dn;
  add_question(question, variables);
  auto granted = Evaluator(directory, state->account, variables, settings.group_lookup_base)
                     .allows(query_for(settings, question));
  if (granted || granted.error().code != Errc::unauthenticated) return granted;
  if (settings.other_bind) return failure_of_account(granted.error(), "other_bind");
  return false;  // The user's password has changed since the login.
}

std::string describe(const access::PermissionQuestion& question) {
  if (question.about == About::vhost) return fmt::format("access to vhost '{}'", question.vhost);
  return fmt::format("{} access to {} '{}' in vhost '{}'", permission_word(question.permission),
                     resource_word(question), question.name, question.vhost);
}

}  // namespace warren::logins::ldap

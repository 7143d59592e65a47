#include "node/broker/vhost_defaults.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "cluster/metadata/vhost_id.h"
#include "node/access/passwords.h"
#include "node/broker/broker.h"
#include "node/broker/policies/classic_delivery_limit.h"
#include "node/broker/policies/policy_definition.h"

namespace warren::broker {

namespace {

Error invalid_vhost_default(std::string_view setting, std::string_view name, const Error& error) {
  return make_error(Errc::invalid_argument,
                    fmt::format("the setting {}.{} is not valid: {}", setting, name, error.text));
}

Result<void> add_default_policies(Broker& broker, const std::string& vhost,
                                  std::vector<metadata::Command>& out) {
  for (auto [pattern, policy] : broker.options().access.restrictions.default_policies) {
    policy.vhost = vhost;
    Result<void> valid = access::check_pattern(pattern);
    if (valid && !broker.access().patterns().matches(pattern, vhost)) continue;
    if (valid) valid = validate_policy(policy);
    if (!valid)
      return invalid_vhost_default("default_policies.operator", policy.name, valid.error());
    // A configuration file does not tell for which release it was written.
    mark_classic_limit(policy, broker.catalogue(), policy.apply_to == "classic_queues");
    out.emplace_back(metadata::PutPolicy{std::move(policy)});
  }
  return {};
}

/// `users` has the names of those that the commands in `out` create.
Result<void> add_default_users(Broker& broker, const std::string& vhost,
                               std::set<std::string>& users, std::vector<metadata::Command>& out) {
  const access::RandomBytes random = [&broker](std::span<std::uint8_t> into) {
    broker.env().random({reinterpret_cast<char*>(into.data()), into.size()});
  };
  for (access::DefaultUser wanted : broker.options().access.restrictions.default_users) {
    metadata::UserDef& user = wanted.user;
    metadata::PermissionDef& permission = wanted.permission;
    for (const std::string& pattern :
         {wanted.vhost_pattern, permission.configure, permission.write, permission.read})
      if (auto valid = access::check_pattern(pattern); !valid)
        return invalid_vhost_default("default_users", user.name, valid.error());
    if (!broker.access().patterns().matches(wanted.vhost_pattern, vhost)) continue;
    if (broker.catalogue().find_user(user.name) == nullptr && users.insert(user.name).second) {
      if (!wanted.password.empty()) {
        const auto hash = access::hash_password(user.hashing_algorithm, wanted.password, random);
        if (!hash) return invalid_vhost_default("default_users", user.name, hash.error());
        user.password_hash = *hash;
      }
      out.emplace_back(metadata::PutUser{std::move(user)});
    }
    permission.vhost = vhost;
    out.emplace_back(metadata::PutPermission{std::move(permission)});
  }
  return {};
}

}  // namespace

Result<void> add_vhost_defaults(Broker& broker, std::vector<metadata::Command>& commands) {
  const access::Restrictions& settings = broker.options().access.restrictions;
  const metadata::Catalogue& catalogue = broker.catalogue();
  for (metadata::Command& command : commands)
    metadata::propose_vhost_id(command, catalogue, broker.wall_ms());
  settings.add_default_limits(commands, catalogue, broker.access().patterns());
  if (settings.default_users.empty() && settings.default_policies.empty()) return {};
  const auto creates_vhost = [&catalogue](const metadata::Command& command) {
    const auto* put = std::get_if<metadata::PutVhost>(&command);
    return put != nullptr && catalogue.find_vhost(put->def.name) == nullptr;
  };
  if (catalogue.cluster().site.passive() || std::ranges::none_of(commands, creates_vhost))
    return {};
  std::vector<metadata::Command> all;
  std::set<std::string> users, vhosts;
  for (metadata::Command& command : commands) {
    all.push_back(std::move(command));
    if (const auto* put = std::get_if<metadata::PutUser>(&all.back())) users.insert(put->def.name);
    if (!creates_vhost(all.back())) continue;
    const auto [vhost, is_first] = vhosts.insert(std::get<metadata::PutVhost>(all.back()).def.name);
    if (!is_first) continue;
    if (auto added = add_default_policies(broker, *vhost, all); !added) return added;
    if (auto added = add_default_users(broker, *vhost, users, all); !added) return added;
  }
  commands = std::move(all);
  return {};
}

}  // namespace warren::broker

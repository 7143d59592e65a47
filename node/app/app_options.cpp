// Derives from the settings the options of the broker and of connections, and the objects that the
// first start creates.

#include "node/app/app_options.h"

#include <algorithm>

#include "node/access/passwords.h"
#include "node/config/config.h"
#include "node/net/socket_session.h"
#include "node/net/tls.h"

namespace warren::server {

namespace {

std::uint64_t positive_or_none(std::int64_t value) {
  return value == config::kInfinity || value < 0 ? 0 : static_cast<std::uint64_t>(value);
}

}  // namespace

broker::BrokerOptions broker_options(const config::Settings& settings, const AppIdentity& identity,
                                     const config::MemorySizes& sizes) {
  broker::BrokerOptions options;
  options.self = identity.self.value;
  options.node_name = settings.node_name;
  options.cluster_name = settings.cluster.name.empty() ? settings.node_name : settings.cluster.name;
  options.max_message_size = sizes.max_message_size;
  options.hold_runaway_queues = settings.alarms.hold_runaway_queues;
  options.node_alarm_scope = settings.alarms.node_scope;
  options.stamp_time = settings.queues.stamp_time;
  options.stamp_node = settings.queues.stamp_node;
  const auto limit = [](std::int64_t value) {
    return value == config::kInfinity ? std::nullopt
                                      : std::optional(static_cast<std::uint64_t>(value));
  };
  options.queues_max = limit(settings.queues.queue_limit);
  options.exchanges_max = limit(settings.queues.exchange_limit);
  options.vhosts_max = limit(settings.queues.vhost_limit);
  options.channel_max_per_node = positive_or_none(settings.connections.channel_max_per_node);
  options.consumers_max_per_channel =
      positive_or_none(settings.connections.consumer_max_per_channel);
  options.default_prefetch = settings.queues.default_consumer_prefetch;
  options.routes_per_channel =
      static_cast<std::size_t>(std::min<std::int64_t>(settings.access.permission_cache, 4'096));
  options.output_bytes = static_cast<std::size_t>(settings.connections.output_buffer);
  options.max_connections = positive_or_none(settings.connections.connection_max);
  options.consumer_timeout_ms =
      static_cast<Millis>(positive_or_none(settings.queues.consumer_timeout_ms));
  if (!settings.queues.default_type.empty())
    options.default_queue_type = settings.queues.default_type;
  options.relaxed_redeclaration = settings.queues.relaxed_redeclaration;
  options.mechanisms = settings.access.mechanisms;
  options.anonymous_user = settings.access.anonymous_user;
  options.access.logins.loopback_users = {settings.access.loopback_users.begin(),
                                   settings.access.loopback_users.end()};
  options.access.match_limit = static_cast<std::uint32_t>(settings.access.regex_match_limit);
  options.access.logins.anonymous_password = identity.protection.anonymous_password;
  const auto& restrictions = identity.protection.restrictions;
  options.access.restrictions = {restrictions.denied_features, restrictions.disabled_queue_types,
                                 restrictions.parameter_limits, restrictions.default_vhost_limits,
                                 restrictions.disabled_exchange_types};
  for (const config::DefaultUserSettings& user : restrictions.default_users)
    options.access.restrictions.default_users.push_back(
        {user.vhost_pattern, user.password, {user.name, "", settings.access.password_hashing, user.tags, {}},
         {user.name, "", user.configure, user.write, user.read}});
  for (const config::DefaultPolicySettings& policy : restrictions.default_policies)
    options.access.restrictions.default_policies.emplace_back(
        policy.vhost_pattern,
        metadata::PolicyDef{"", policy.name, policy.queue_pattern, policy.apply_to, policy.definition, 0, true});
  options.queue.flow_bytes = sizes.journal_bytes;
  options.queue.holders_wait_ms = settings.queues.holders_wait_ms.value_or(options.queue.holders_wait_ms);
  options.queue.consumer_grace_ms = settings.queues.consumer_grace_ms;
  options.queue.suspect_max_ms = settings.cluster.suspect_max_ms;
  options.queue.net_ticktime_ms = settings.cluster.net_ticktime_ms;
  options.queue.share_bytes = sizes.uncommitted_bytes;
  options.queue.resident_bytes_max = sizes.queue_memory;
  options.queues_memory = sizes.queues_memory;
  options.queue.checkpoint_bytes = sizes.write_buffer * 3 / 4;
  return options;
}

CertLogin cert_login(const config::Settings& settings) {
  const auto& from = settings.access;
  CertLogin login;
  if (from.cert_login_from == "common_name")
    login.from = CertLogin::From::common_name;
  else if (from.cert_login_from != "distinguished_name")
    login.from = CertLogin::From::alternative_name;
  login.kind = from.cert_login_san_type;
  login.index = static_cast<std::size_t>(from.cert_login_san_index);
  return login;
}

Result<std::vector<metadata::Command>> default_objects(const config::Settings& settings,
                                                       broker::BrokerEnv& env,
                                                       const metadata::Catalogue& catalogue) {
  const auto& access = settings.access;
  metadata::UserDef user;
  user.name = access.default_user;
  user.hashing_algorithm = access.password_hashing;
  auto hash = access::hash_password(
      user.hashing_algorithm, access.default_pass, [&env](std::span<std::uint8_t> into) {
        env.random({reinterpret_cast<char*>(into.data()), into.size()});
      });
  if (!hash) return hash.error();
  user.password_hash = *hash;
  user.tags = access.default_user_tags;
  std::vector<metadata::Command> commands;
  if (catalogue.find_vhost(access.default_vhost) == nullptr) {
    metadata::VhostDef vhost;
    vhost.name = access.default_vhost;
    vhost.description = "Default virtual host";
    commands.push_back(metadata::PutVhost{std::move(vhost)});
  }
  commands.push_back(metadata::PutUser{std::move(user)});
  commands.push_back(
      metadata::PutPermission{{access.default_user, access.default_vhost, access.default_configure,
                               access.default_write, access.default_read}});
  return commands;
}

}  // namespace warren::server

#pragma once
// Operations that the settings deny every user: deprecated features, queue types, and runtime
// parameters beyond a limit. Also the defaults of new virtual hosts. Pure.

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "cluster/metadata/catalogue.h"
#include "node/access/patterns.h"

namespace warren::access {

struct DeprecatedFeature {
  std::string_view name, description;
};

/// The features that RabbitMQ 4 calls deprecated and that this server has.
inline constexpr std::array<DeprecatedFeature, 6> kDeprecatedFeatures{{
    {"classic_queue_mirroring", "Policies with ha-mode"},
    {"global_qos", "A prefetch limit that the consumers of a channel share"},
    {"management_metrics_collection", "Message rates in the management API"},
    {"queue_master_locator", "The argument and policy key queue-master-locator"},
    {"ram_node_type", "RAM nodes"},
    {"transient_nonexcl_queues", "Queues that are neither durable nor exclusive"},
}};

/// Whether the catalogue holds an object that uses the feature.
bool is_feature_used(std::string_view feature, const metadata::Catalogue& catalogue);

/// A user who gets `permission` in each new virtual host whose name matches the pattern.
struct DefaultUser {
  std::string vhost_pattern, password;
  metadata::UserDef user;  ///< without a password hash
  metadata::PermissionDef permission;
};

/// A value. The node that is asked for a change checks it; applying a command never does.
struct Restrictions {
  std::set<std::string> denied_features, disabled_queue_types;
  std::map<std::string, std::int64_t> parameter_limits;  ///< by component
  /// A pattern of names, and the limits of a new virtual host that matches it.
  std::vector<std::pair<std::string, std::map<std::string, std::int64_t>>> default_vhost_limits;
  std::set<std::string> disabled_exchange_types{};
  std::vector<DefaultUser> default_users{};
  /// A pattern of names, and an operator policy of a new virtual host that matches it.
  std::vector<std::pair<std::string, metadata::PolicyDef>> default_policies{};

  /// Errors: invalid_argument, with RabbitMQ's text, if the feature is denied.
  Result<void> permit(std::string_view feature) const;
  /// Queues that exist are not affected.
  /// Errors: invalid_argument for what is denied, exhausted for a limit.
  Result<void> check(std::span<const metadata::Command> commands,
                     const metadata::Catalogue& catalogue) const;
  /// Gives each new virtual host without limits of its own those of the first matching pattern.
  void add_default_limits(std::span<metadata::Command> commands,
                          const metadata::Catalogue& catalogue, Patterns& patterns) const;
};

}  // namespace warren::access

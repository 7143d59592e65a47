#include "node/broker/definitions/admission.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <variant>

#include "base/feature_list.h"
#include "base/json_limits.h"
#include "node/broker/definitions/json_values.h"
#include "node/broker/definitions/last_backup.h"
#include "node/broker/definitions/logout_record.h"
#include "node/broker/definitions/migration_record.h"
#include "node/broker/definitions/shovel_place.h"
#include "node/broker/definitions/standby_record.h"

namespace warren::broker {

namespace {

class Admission {
 public:
  explicit Admission(const metadata::Catalogue& catalogue) : catalogue_(catalogue) {}

  template <class Other>
  Result<void> operator()(const Other&) const {
    return {};
  }

  Result<void> operator()(const metadata::DeleteParameter& drop) const {
    return check_not_reserved(drop.vhost, drop.name);
  }

  Result<void> operator()(const metadata::PutParameter& put) const {
    if (auto free = check_not_reserved(put.def.vhost, put.def.name); !free) return free;
    if (put.def.value.size() > kObjectBytesMax) return too_large("parameter", put.def.name);
    const auto value = parse_json(put.def.value);
    if (!value || json_depth(*value) <= kValueDepthMax) return {};
    return make_error(Errc::invalid_argument,
                      fmt::format("the value of parameter '{}' is nested deeper than {} levels",
                                  put.def.name, kValueDepthMax));
  }

  Result<void> operator()(const metadata::DeclareExchange& declare) const {
    const bool needs_flag = declare.def.hashes_native_ids ||
                            declare.def.hash_algorithm == metadata::HashAlgorithm::rabbitmq_3_10;
    if (needs_flag && !catalogue_.has_flag(Feature::hash_inputs))
      return make_error(Errc::invalid_argument,
                        fmt::format("the hash of exchange '{}' needs the feature flag hash_inputs",
                                    declare.def.name));
    return check_size("arguments of exchange", declare.def.name, declare.def.arguments);
  }

  Result<void> operator()(const metadata::DeclareQueue& declare) const {
    return check_size("arguments of queue", declare.def.name, declare.def.arguments);
  }

  Result<void> operator()(const metadata::AlterQueue& alter) const {
    const metadata::QueueDef* queue = catalogue_.find_queue(alter.uid);
    if (queue == nullptr) return make_error(Errc::not_found, "no such queue");
    return check_size("arguments of queue", queue->name, alter.arguments);
  }

  Result<void> operator()(const metadata::Bind& bind) const {
    return check_size("arguments of the binding to", bind.def.destination, bind.def.arguments);
  }

 private:
  static Result<void> check_not_reserved(std::string_view vhost, std::string_view name) {
    if (!vhost.empty() || !is_migration_record(name)) return {};
    return make_error(Errc::invalid_argument,
                      fmt::format("the name '{}' is reserved for 'rabbitmqctl migrate'", name));
  }
  static Error too_large(std::string_view what, std::string_view name) {
    return make_error(Errc::invalid_argument,
                      fmt::format("{} '{}': more than {} bytes", what, name, kObjectBytesMax));
  }
  static Result<void> check_size(std::string_view what, std::string_view name,
                                 const FieldTable& arguments) {
    if (arguments.empty() || arguments.encode().size() <= kObjectBytesMax) return {};
    return too_large(what, name);
  }

  const metadata::Catalogue& catalogue_;
};

template <class... Kinds>
bool is_command_of(const metadata::Command& command) {
  return (std::holds_alternative<Kinds>(command) || ...);
}

/// Whether the command changes only what a standby does not copy from its primary.
bool is_local_change(const metadata::Command& command, const metadata::Catalogue& catalogue) {
  using namespace metadata;
  if (const auto* put = std::get_if<PutParameter>(&command))
    return is_local_parameter(put->def.vhost, put->def.name);
  if (const auto* drop = std::get_if<DeleteParameter>(&command))
    return drop->vhost.empty() && is_hidden_record(drop->name);
  if (const auto* declare = std::get_if<DeclareExchange>(&command))
    return declare->def.internal && declare->def.name.starts_with("amq.");
  if (const auto* drop = std::get_if<DeleteQueue>(&command)) {
    const QueueDef* queue = catalogue.find_queue(drop->vhost, drop->name);
    return queue != nullptr && (!queue->durable || queue->exclusive);
  }
  return is_command_of<PutCluster, PutMember, RemoveMember, MarkMember, DropTransient,
                       ChangeReplica, DeleteQueues>(command);
}

/// A node of release 0.8.0 would ignore the whole policy.
Result<void> check_window_text(const metadata::PolicyDef& policy,
                               const metadata::Catalogue& catalogue) {
  if (catalogue.has_flag(Feature::lasting_transfers)) return {};
  const auto definition = parse_json(policy.definition);
  const auto* const keys = definition ? definition->if_object() : nullptr;
  const auto* const window = keys == nullptr ? nullptr : keys->if_contains("deduplication-window");
  if (window == nullptr || !window->is_string()) return {};
  return make_error(Errc::invalid_argument,
                    "deduplication-window must be a number until the feature flag "
                    "lasting_transfers is enabled");
}

}  // namespace

Result<void> check_primary(const metadata::Catalogue& catalogue) {
  const metadata::SiteDef& site = catalogue.cluster().site;
  if (!site.passive()) return {};
  return make_error(Errc::unavailable, metadata::site_refusal(site));
}

bool is_local_parameter(std::string_view vhost, std::string_view name) {
  return vhost.empty() && !name.starts_with(kShovelPlacePrefix) &&
         (name == "cluster_name" || name == "cluster_tags" || name == "internal_cluster_id" ||
          name == "imported_definition_hash_value" || is_backup_record(name) ||
          is_standby_record(name) || is_migration_record(name) || is_hidden_record(name));
}

Result<void> check_admission(const metadata::Command& command,
                             const metadata::Catalogue& catalogue) {
  if (catalogue.cluster().site.passive() && !is_local_change(command, catalogue))
    return check_primary(catalogue);
  if (const auto* put = std::get_if<metadata::PutPolicy>(&command))
    if (auto known = check_window_text(put->def, catalogue); !known) return known;
  return std::visit(Admission(catalogue), command);
}

}  // namespace warren::broker

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <boost/json/value_from.hpp>
#include <iterator>

#include "base/encoding.h"
#include "base/json_text.h"
#include "base/text.h"
#include "cluster/metadata/group_arguments.h"
#include "cluster/metadata/hash_exchange.h"
#include "node/broker/definitions/definitions.h"
#include "node/broker/definitions/exact_arguments.h"
#include "node/broker/definitions/former_arguments.h"
#include "node/broker/definitions/json_values.h"
#include "node/broker/definitions/last_backup.h"
#include "node/broker/definitions/logout_record.h"
#include "node/broker/definitions/migration_record.h"
#include "node/broker/definitions/shovel_place.h"
#include "node/broker/definitions/standby_record.h"
#include "node/broker/policies/classic_delivery_limit.h"

namespace warren::broker {

namespace json = boost::json;

namespace {

/// Parses a catalogue field that holds JSON text.
json::value raw(const std::string& text) {
  auto parsed = parse_json(text);
  return parsed ? std::move(*parsed) : json::value(text);
}

/// Writes a user-chosen name. JSON holds only UTF-8, so a name with other bytes is also written in
/// hexadecimal, which lets an import recreate the same object.
void put_name(json::object& to, std::string_view key, std::string_view name) {
  to[key] = name;
  if (is_utf8(name)) return;
  to[std::string(key) + std::string(kHexSuffix)] = to_hex(name);
}

using Names = std::initializer_list<std::pair<std::string_view, std::string_view>>;

json::object names_json(Names names) {
  json::object out;
  for (const auto& [key, name] : names) put_name(out, key, name);
  return out;
}

json::object to_json(const metadata::UserDef& def) {
  json::object out = names_json({{"name", def.name}});
  out["password_hash"] = def.password_hash;
  out["hashing_algorithm"] = def.hashing_algorithm;
  out["tags"] = json::value_from(def.tags);
  out["limits"] = json::value_from(def.limits);
  return out;
}

json::object to_json(const metadata::VhostDef& def) {
  json::object facts{{"description", def.description}, {"tags", json::value_from(def.tags)}};
  if (!def.default_queue_type.empty()) facts["default_queue_type"] = def.default_queue_type;
  if (def.protected_from_deletion) facts["protected_from_deletion"] = true;
  json::object out = names_json({{"name", def.name}});
  for (const auto& entry : facts) out.insert(entry);
  out["metadata"] = std::move(facts);
  if (def.tracing) out["tracing"] = true;
  return out;
}

void put_policy(json::object& to, const metadata::PolicyDef& def) {
  put_name(to, "pattern", def.pattern);
  to["apply-to"] = def.apply_to.empty() ? "all" : def.apply_to;
  to["definition"] = raw(def.definition);
  to["priority"] = def.priority;
  if (def.limits_classic_queues) to[kLimitsClassicQueuesField] = true;
}

json::object parameter_json(json::value value, Names names) {
  json::object out{{"value", std::move(value)}};
  for (const auto& [key, name] : names) put_name(out, key, name);
  return out;
}

json::object operator_policy_json(const metadata::PolicyDef& def) {
  json::object value;
  put_policy(value, def);
  return parameter_json(
      std::move(value),
      {{"vhost", def.vhost}, {"component", "operator_policy"}, {"name", def.name}});
}

json::object to_json(const metadata::ParameterDef& def) {
  return parameter_json(raw(def.value),
                        {{"vhost", def.vhost}, {"component", def.component}, {"name", def.name}});
}

}  // namespace

std::vector<metadata::ParameterDef> listed_parameters(const metadata::Catalogue& catalogue) {
  std::vector<metadata::ParameterDef> out;
  for (auto& def : catalogue.parameters())
    if (!def.vhost.empty()) out.push_back(std::move(def));
  for (const auto& [name, vhost] : catalogue.vhosts())
    if (!vhost.def.limits.empty())
      out.push_back(
          {name, "vhost-limits", "limits", json::serialize(json::value_from(vhost.def.limits))});
  return out;
}

// ---- the document in pieces
// -----------------------------------------------------------------------

DefinitionsExport::DefinitionsExport(const metadata::Catalogue& catalogue,
                                     const ProductInfo& product, std::optional<std::string> vhost)
    : catalogue_(catalogue), until_(catalogue.next_uid()), one_vhost_(std::move(vhost)) {
  json::object head{{"rabbit_version", rabbitmq_version(catalogue.cluster().level)}};
  if (!one_vhost_) {
    head["rabbitmq_version"] = rabbitmq_version(catalogue.cluster().level);
    head["product_name"] = product.name;
    head["product_version"] = product.version;
    for (const auto& [name, vhost] : catalogue.vhosts()) vhosts_.push_back(name);
  } else {
    vhosts_ = {*one_vhost_};
  }
  append_json(head_, head);
  head_.pop_back();  // the sections follow
  plan();
}

/// Adds a section whose list of items is built when the export reaches it.
template <class Make, class ToJson>
void DefinitionsExport::add_list(const char* name, Make make, ToJson to_json) {
  using List = decltype(make());
  sections_.push_back(
      {name, [this, make, to_json, list = std::optional<List>(), at = std::size_t{0}]() mutable {
         if (!list) list = make();
         if (at < list->size()) put(to_json((*list)[at++]));
         return at < list->size();
       }});
}

/// Adds a section with the objects in this map of every vhost. An object is omitted if `to_json`
/// returns nothing.
template <class Key, class Map, class ToJson>
void DefinitionsExport::add_objects(const char* name, Map metadata::Vhost::*map, ToJson to_json) {
  sections_.push_back(
      {name, [this, map, to_json, walk = metadata::VhostWalk<Key>(vhosts_)]() mutable {
         return walk.some(catalogue_, map, 1, [&](const auto&, const auto& def) {
           if (std::optional<json::object> object = to_json(def)) put(*object);
         });
       }});
}

json::object DefinitionsExport::named(const std::string& vhost, const std::string& name) const {
  json::object out;
  put_name(out, "name", name);
  if (!one_vhost_) put_name(out, "vhost", vhost);
  return out;
}

void DefinitionsExport::plan() {
  using metadata::Vhost;
  if (!one_vhost_) {
    sections_.push_back({"users", [this, walk = metadata::Walk<std::string>()]() mutable {
                           return walk.some(
                               catalogue_.users(), 1,
                               [&](const auto&, const auto& user) { put(to_json(user)); });
                         }});
    add_list(
        "vhosts", [this] { return vhosts_; },
        [this](const std::string& name) {
          const auto* vhost = catalogue_.find_vhost(name);
          return vhost == nullptr ? names_json({{"name", name}}) : to_json(vhost->def);
        });
    add_list(
        "permissions", [this] { return catalogue_.permissions(); },
        [](const metadata::PermissionDef& def) {
          return names_json({{"user", def.user},
                             {"vhost", def.vhost},
                             {"configure", def.configure},
                             {"write", def.write},
                             {"read", def.read}});
        });
    add_list(
        "topic_permissions", [this] { return catalogue_.topic_permissions(); },
        [](const metadata::TopicPermissionDef& def) {
          return names_json({{"user", def.user},
                             {"vhost", def.vhost},
                             {"exchange", def.exchange},
                             {"write", def.write},
                             {"read", def.read}});
        });
  }
  add_list(
      "parameters", [this] { return parameters(); },
      [](const json::object& parameter) { return parameter; });
  if (!one_vhost_)
    add_list(
        "global_parameters",
        [this] {
          auto all = catalogue_.parameters();
          std::erase_if(all, [](const auto& def) {
            return !def.vhost.empty() || is_backup_record(def.name) ||
                   is_standby_record(def.name) || is_migration_record(def.name) ||
                   is_hidden_record(def.name);
          });
          return all;
        },
        [](const metadata::ParameterDef& def) {
          json::object out = names_json({{"name", def.name}});
          out["value"] = raw(def.value);
          return out;
        });
  add_objects<std::string>("policies", &Vhost::policies,
                           [this](const metadata::PolicyDef& def) -> std::optional<json::object> {
                             json::object out;
                             if (!one_vhost_) put_name(out, "vhost", def.vhost);
                             put_name(out, "name", def.name);
                             put_policy(out, def);
                             return out;
                           });
  add_objects<std::string>("queues", &Vhost::queues,
                           [this](const metadata::QueueDef& def) { return queue(def); });
  add_objects<std::string>("exchanges", &Vhost::exchanges,
                           [this](const metadata::ExchangeDef& def) { return exchange(def); });
  add_objects<metadata::BindingKey>(
      "bindings", &Vhost::bindings,
      [this](const metadata::BindingDef& def) { return binding(def); });
}

std::vector<json::object> DefinitionsExport::parameters() const {
  std::vector<json::object> out;
  for (const auto& def : listed_parameters(catalogue_)) {
    if (one_vhost_ && def.vhost != *one_vhost_) continue;
    out.push_back(to_json(def));
    if (auto place = exported_shovel_place(catalogue_, def))
      out.back()["stream_place"] = std::move(*place);
  }
  for (const auto& name : vhosts_)
    if (const auto* vhost = catalogue_.find_vhost(name))
      for (const auto& [policy, def] : vhost->operator_policies)
        out.push_back(operator_policy_json(def));
  return out;
}

/// Exclusive queues are omitted, because they end with their connections. Queues declared during
/// the export are omitted too, with their bindings.
bool DefinitionsExport::is_listed(const metadata::QueueDef& def) const {
  return !def.exclusive && def.uid < until_;
}

std::optional<json::object> DefinitionsExport::queue(const metadata::QueueDef& def) {
  if (!is_listed(def)) return std::nullopt;
  json::object out = named(def.vhost, def.name);
  out["durable"] = def.durable;
  out["auto_delete"] = def.auto_delete;
  json::object arguments = table_to_json(def.arguments);
  // A type that came from a default must not change with the next server's default, and a classic
  // queue must not take a default that its vhost got later.
  constexpr auto kClassic = metadata::QueueType::classic;
  const auto* vhost = catalogue_.find_vhost(def.vhost);
  const auto usual = metadata::parse_queue_type(vhost->def.default_queue_type).value_or(kClassic);
  const bool has_level_4 =
      std::max(def.level, catalogue_.cluster().level) >= metadata::CompatLevel::v4_2;
  if (has_level_4) out["compat_level"] = compat_level_name(def.level);
  if (has_group_arguments(def)) out[metadata::kObeysGroupingField] = !def.ignores_grouping;
  if ((has_level_4 || def.type != kClassic || usual != kClassic) &&
      !arguments.contains("x-queue-type"))
    arguments["x-queue-type"] = metadata::queue_type_name(def.type);
  out["arguments"] = std::move(arguments);
  put_exact_arguments(out, def.arguments);
  if (!def.former.empty()) out[kFormerArgumentsField] = former_arguments_json(def);
  return out;
}

std::optional<json::object> DefinitionsExport::exchange(const metadata::ExchangeDef& def) {
  exchanges_.insert({def.vhost, def.name});
  if (def.name.empty() || def.name.starts_with("amq.")) return std::nullopt;
  json::object out = named(def.vhost, def.name);
  out["type"] = def.type;
  out["durable"] = def.durable;
  out["auto_delete"] = def.auto_delete;
  out["internal"] = def.internal;
  if (is_hash_exchange(def))
    out[metadata::kHashAlgorithmField] = hash_algorithm_name(def.hash_algorithm);
  if (hashes_an_id(def)) out[metadata::kNativeIdsField] = def.hashes_native_ids;
  out["arguments"] = table_to_json(def.arguments);
  put_exact_arguments(out, def.arguments);
  return out;
}

std::optional<json::object> DefinitionsExport::binding(const metadata::BindingDef& def) {
  const auto* queue = def.to_queue ? catalogue_.find_queue(def.vhost, def.destination) : nullptr;
  const bool has_end = def.to_queue ? queue != nullptr && is_listed(*queue)
                                    : exchanges_.contains({def.vhost, def.destination});
  if (!has_end || !exchanges_.contains({def.vhost, def.source})) return std::nullopt;
  json::object out;
  put_name(out, "source", def.source);
  if (!one_vhost_) put_name(out, "vhost", def.vhost);
  put_name(out, "destination", def.destination);
  out["destination_type"] = def.to_queue ? "queue" : "exchange";
  put_name(out, "routing_key", def.routing_key);
  out["arguments"] = table_to_json(def.arguments);
  put_exact_arguments(out, def.arguments);
  if (def.rank != 0) out[metadata::kRankField] = def.rank;
  return out;
}

void DefinitionsExport::put(const json::object& item) {
  if (!first_) out_->push_back(',');
  first_ = false;
  append_json(*out_, item);
}

bool DefinitionsExport::next(std::string& out) {
  out_ = &out;
  if (!head_.empty()) {
    out += std::exchange(head_, {});
    return true;
  }
  if (section_ == sections_.size()) {
    for (int freed = 0; freed < 64 && !exchanges_.empty(); ++freed)
      exchanges_.erase(exchanges_.begin());
    if (!exchanges_.empty()) return true;
    out.push_back('}');
    return false;
  }
  Section& section = sections_[section_];
  if (!begun_) {
    out += fmt::format(",\"{}\":[", section.name);
    begun_ = first_ = true;
  }
  if (section.step()) return true;
  out.push_back(']');
  section.step = nullptr;
  begun_ = false;
  ++section_;
  return true;
}

std::string export_definitions(const metadata::Catalogue& catalogue, const ProductInfo& product,
                               const std::optional<std::string>& vhost) {
  std::string out;
  for (DefinitionsExport document(catalogue, product, vhost); document.next(out);) continue;
  return out;
}

}  // namespace warren::broker

#include "node/standby/link/peer_records.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <string_view>
#include <utility>

#include "base/encoding.h"
#include "node/broker/definitions/json_values.h"
#include "node/broker/definitions/standby_record.h"

namespace warren::standby {
namespace {

constexpr std::string_view kClusterRecord = "cluster_", kLevelRecord = "primary_level",
                           kProfileRecord = "primary_profile";

std::string record_name(std::string_view kind) {
  return std::string(broker::kStandbyRecordPrefix).append(kind);
}

std::string record_name_of(const std::string& cluster_id) {
  return record_name(kClusterRecord) + to_hex(cluster_id);
}

/// The names and values of the records of a kind. An operator may have changed a value.
std::vector<std::pair<std::string, json::object>> records_of(const metadata::Catalogue& catalogue,
                                                             std::string_view kind) {
  const std::string prefix = record_name(kind);
  std::vector<std::pair<std::string, json::object>> records;
  for (const metadata::ParameterDef& parameter : catalogue.parameters()) {
    if (!parameter.vhost.empty() || !parameter.name.starts_with(prefix)) continue;
    const auto value = broker::parse_json(parameter.value);
    records.emplace_back(parameter.name,
                         value && value->is_object() ? value->get_object() : json::object());
  }
  return records;
}

metadata::Command put_record(std::string name, const json::object& value) {
  return metadata::PutParameter{{"", "", std::move(name), json::serialize(value)}};
}

json::object record_of_cluster(const metadata::Catalogue& catalogue, const std::string& id) {
  for (auto& [name, value] : records_of(catalogue, kClusterRecord))
    if (name == record_name_of(id)) return std::move(value);
  return {};
}

/// A record about the primary holds only for the copy during which it was made.
json::object record_of_primary(const metadata::Catalogue& catalogue, std::string_view kind) {
  for (auto& [name, value] : records_of(catalogue, kind))
    if (number_in(value, "copies_since") == catalogue.cluster().site.copies_since)
      return std::move(value);
  return {};
}

Commands put_record_of_primary(const metadata::Catalogue& catalogue, std::string_view kind,
                               json::object value) {
  const metadata::SiteDef& site = catalogue.cluster().site;
  if (site.role != metadata::SiteRole::standby) return {};
  value["copies_since"] = site.copies_since;
  return {site_command(site), put_record(record_name(kind), value)};
}

}  // namespace

std::vector<KnownStandby> known_standbys(const metadata::Catalogue& catalogue) {
  std::vector<KnownStandby> known;
  for (const auto& [name, value] : records_of(catalogue, kClusterRecord))
    if (const auto id = from_hex(text_in(value, "id"));
        id && !id->empty() && number_in(value, "epoch") == catalogue.cluster().site.epoch)
      known.push_back({*id, text_in(value, "name"), texts_in(value, "addresses")});
  return known;
}

Commands record_standby(const metadata::Catalogue& catalogue, const KnownStandby& standby) {
  if (std::ranges::count(known_standbys(catalogue), standby) != 0) return {};
  const std::uint64_t epoch = catalogue.cluster().site.epoch;
  const std::string own_name = record_name_of(standby.id);
  Commands commands{put_record(own_name, {{"id", to_hex(standby.id)},
                                          {"name", standby.name},
                                          {"epoch", epoch},
                                          {"addresses", to_json_array(standby.addresses)}})};
  const metadata::SiteDef& site = catalogue.cluster().site;
  const std::string unfenced = site.fencing ? record_name_of(site.peer_id) : "";
  std::size_t kept = 1;
  for (const auto& [name, value] : records_of(catalogue, kClusterRecord))
    if (name != own_name && name != unfenced &&
        (number_in(value, "epoch") != epoch || ++kept > kKnownStandbysMax))
      commands.emplace_back(metadata::DeleteParameter{"", "", name});
  return commands;
}

Commands forget_standbys(const metadata::Catalogue& catalogue, const std::string& id) {
  Commands commands;
  for (const auto& [name, value] : records_of(catalogue, kClusterRecord))
    if (id.empty() || name == record_name_of(id))
      commands.emplace_back(metadata::DeleteParameter{"", "", name});
  return commands;
}

std::vector<std::string> addresses_in(const json::object& fields) {
  std::vector<std::string> addresses = texts_in(fields, "addresses");
  std::erase_if(addresses, [](const std::string& text) { return !parse_address(text); });
  addresses.resize(std::min(addresses.size(), kAddressesMax));
  return addresses;
}

std::vector<std::string> members_of(const metadata::Catalogue& catalogue, const std::string& id) {
  return addresses_in(record_of_cluster(catalogue, id));
}

std::vector<std::string> addresses_of(const metadata::Catalogue& catalogue, const std::string& id) {
  const metadata::SiteDef& site = catalogue.cluster().site;
  std::vector<std::string> all;
  const auto add = [&all](const std::string& address) {
    if (std::ranges::count(all, address) == 0) all.push_back(address);
  };
  if (id == site.peer_id) std::ranges::for_each(site.addresses, add);
  std::ranges::for_each(members_of(catalogue, id), add);
  return all;
}

/// The other fields of the record exist only if that cluster has once followed this one.
Commands record_members_of_primary(const metadata::Catalogue& catalogue,
                                   const std::vector<std::string>& addresses) {
  const metadata::SiteDef& site = catalogue.cluster().site;
  const bool follows = site.role == metadata::SiteRole::standby;
  if (addresses.empty() || (!follows && !site.fencing)) return {};
  json::object record = record_of_cluster(catalogue, site.peer_id);
  if (addresses_in(record) == addresses) return {};
  record["addresses"] = to_json_array(addresses);
  const std::string own_name = record_name_of(site.peer_id);
  Commands commands{site_command(site), put_record(own_name, record)};
  for (const auto& [name, value] : records_of(catalogue, kClusterRecord))
    if (follows && name != own_name) commands.emplace_back(metadata::DeleteParameter{"", "", name});
  return commands;
}

std::optional<metadata::CompatLevel> level_of_primary(const metadata::Catalogue& catalogue) {
  return metadata::parse_compat_level(text_in(record_of_primary(catalogue, kLevelRecord), "level"));
}

Commands take_level(const metadata::Catalogue& catalogue, metadata::CompatLevel level) {
  if (level_of_primary(catalogue) == level) return {};
  Commands commands =
      put_record_of_primary(catalogue, kLevelRecord, {{"level", compat_level_name(level)}});
  if (commands.empty() || catalogue.cluster().level == level) return commands;
  metadata::PutCluster put;
  put.def.choose_level(level);
  commands.emplace(commands.end() - 1, std::move(put));  // The record follows only if this works.
  return commands;
}

json::object profile_of_primary(const metadata::Catalogue& catalogue) {
  return record_of_primary(catalogue, kProfileRecord);
}

Commands record_profile(const metadata::Catalogue& catalogue, json::object profile) {
  return put_record_of_primary(catalogue, kProfileRecord, std::move(profile));
}

}  // namespace warren::standby

#include "node/broker/definitions/imported_level.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string_view>
#include <utility>

#include "base/plumbing/json_reader.h"

namespace warren::broker {
namespace {

using metadata::CompatLevel;

/// A new cluster has users and one virtual host with the predeclared exchanges.
bool is_unused_cluster(const metadata::Catalogue& catalogue) {
  if (catalogue.vhosts().empty()) return true;
  const metadata::Vhost& vhost = catalogue.vhosts().begin()->second;
  return catalogue.vhosts().size() == 1 && vhost.queues.empty() &&
         std::ranges::all_of(vhost.exchanges, [](const auto& exchange) {
           return exchange.first.empty() || exchange.first.starts_with("amq.");
         });
}

/// Only the export of one virtual host has a version, and objects without a virtual host.
bool is_export_of_vhost(const boost::json::object& document, std::string_view section) {
  if (!document.contains("rabbit_version")) return false;
  const boost::json::value* first = array_in(document, section).if_contains(0);
  return first != nullptr && first->is_object() && !first->get_object().contains("vhost");
}

const char* difference(CompatLevel source, CompatLevel own) {
  if (own == CompatLevel::v3_10) return "lack the default delivery limit and priorities";
  if (source == CompatLevel::v3_10) return "get the default delivery limit and priorities";
  return "order priorities and count returns in another way";
}

/// Returns the major and the minor version of the broker that has exported the document.
std::optional<std::pair<unsigned, unsigned>> version_of_document(
    const boost::json::object& document) {
  for (const char* key : {"rabbitmq_version", "rabbit_version"}) {
    const std::string_view version = text_view_in(document, key);
    unsigned major = 0, minor = 0;
    const char* const end = version.data() + version.size();
    const auto [behind, error] = std::from_chars(version.data(), end, major);
    if (error != std::errc()) continue;
    if (behind != end) std::from_chars(behind + 1, end, minor);
    return std::pair(major, minor);
  }
  return std::nullopt;
}

}  // namespace

std::optional<CompatLevel> level_of_document(const boost::json::object& document) {
  const auto version = version_of_document(document);
  if (!version) return std::nullopt;
  if (version->first < 4) return CompatLevel::v3_10;
  return *version < std::pair(4U, 3U) ? CompatLevel::v4_2 : CompatLevel::v4_3;
}

bool hashes_header_types(const boost::json::object& document) {
  const auto version = version_of_document(document);
  const std::string_view product = text_view_in(document, "product_name");
  return version && *version < std::pair(3U, 13U) && product != "Warren" &&
         !document.contains("lavinmq_version");
}

ImportedLevel imported_level(const boost::json::object& document,
                             const metadata::Catalogue& catalogue, bool may_change) {
  const metadata::ClusterDef& cluster = catalogue.cluster();
  const CompatLevel source = level_of_document(document).value_or(cluster.level);
  if (source == cluster.level) return {std::nullopt, source, {}};
  const char* const name = compat_level_name(source);
  if (may_change && !cluster.level_chosen && is_unused_cluster(catalogue))
    return {source, source,
            fmt::format("this cluster is empty, so it takes the compatibility level {} of the "
                        "definitions",
                        name)};
  // An export of a cluster at level 3.10 names the level only of the queues that have another one.
  const bool keeps_own =
      source == CompatLevel::v3_10 && text_view_in(document, "product_name") == "Warren";
  return {std::nullopt, keeps_own ? source : cluster.level,
          fmt::format("the definitions have the compatibility level {0}, and this cluster has the "
                      "level {1}. New queues follow level {1} unless the definitions record their "
                      "own, so quorum queues {2}. To change that, run 'rabbitmqctl "
                      "set_compat_level {0}' before they are declared",
                      name, compat_level_name(cluster.level), difference(source, cluster.level))};
}

bool predates_message_groups(const boost::json::object& document) {
  if (text_view_in(document, "product_name") == "Warren") {
    const std::string_view version = text_view_in(document, "product_version");
    constexpr std::string_view kEarlier[] = {"0.1.", "0.2.", "0.3.", "0.4.", "0.5."};
    return std::ranges::count(kEarlier, version.substr(0, 4)) != 0;
  }
  return is_export_of_vhost(document, "queues");
}

bool may_be_own_export(const boost::json::object& document, std::string_view section) {
  if (document.contains("product_name")) return text_view_in(document, "product_name") == "Warren";
  const auto level = level_of_document(document);
  return level && text_view_in(document, "rabbit_version") == rabbitmq_version(*level) &&
         is_export_of_vhost(document, section);
}

}  // namespace warren::broker

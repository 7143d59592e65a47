#include "cluster/metadata/former_rules.h"

#include <algorithm>

#include "cluster/metadata/group_arguments.h"

namespace warren::metadata {

namespace {

bool has_stored_flag(const ClusterDef& cluster, std::string_view name) {
  return std::ranges::count(cluster.flags, name) != 0;
}

}  // namespace

std::vector<std::string_view> uncompared_arguments(const ClusterDef& cluster) {
  std::vector<std::string_view> names;
  if (!has_stored_flag(cluster, "message_groups")) names = {kGroupByArgument, kGroupWindowArgument};
  if (!has_stored_flag(cluster, "compared_replicas")) names.emplace_back("x-replicas");
  return names;
}

CompatLevel highest_level(const ClusterDef& cluster) {
  if (!has_stored_flag(cluster, "compat_level")) return CompatLevel::v3_10;
  return has_stored_flag(cluster, "compat_level_4_3") ? CompatLevel::v4_3 : CompatLevel::v4_2;
}

Result<void> check_chosen_level(const ClusterDef& cluster) {
  if (!cluster.level_chosen) return {};
  if (has_stored_flag(cluster, "compat_level") && cluster.level <= highest_level(cluster))
    return {};
  return make_error(Errc::conflict, "the feature flags of the cluster do not allow this level");
}

}  // namespace warren::metadata

#include "cluster/metadata/types.h"

#include "base/feature_list.h"

namespace warren::metadata {

CompatLevel highest_level(const ClusterDef& cluster) {
  if (!has_feature(cluster.flags, Feature::compat_level)) return CompatLevel::v3_10;
  return has_feature(cluster.flags, Feature::compat_level_4_3) ? CompatLevel::v4_3 : CompatLevel::v4_2;
}

const char* queue_type_name(QueueType type) {
  switch (type) {
    case QueueType::classic: return "classic";
    case QueueType::quorum: return "quorum";
    case QueueType::stream: return "stream";
  }
  return "unknown";
}

std::optional<QueueType> parse_queue_type(std::string_view name) {
  if (name == "classic") return QueueType::classic;
  if (name == "quorum") return QueueType::quorum;
  if (name == "stream") return QueueType::stream;
  return std::nullopt;
}

}  // namespace warren::metadata

#include "base/feature.h"

#include <algorithm>

#include "base/feature_list.h"

namespace warren {

std::string_view feature_name(Feature feature) {
  return kFeatureFlags[static_cast<std::size_t>(feature)].name;
}

bool has_feature(std::span<const std::string> names, Feature feature) {
  return std::find(names.begin(), names.end(), feature_name(feature)) != names.end();
}

}  // namespace warren

// This release. Nothing else belongs into this file: a program that defines release() itself takes none of it.

#include "base/release.h"

#include <algorithm>
#include <array>

#include "base/feature_list.h"

namespace warren {

namespace {

constexpr auto kKnownFlags = [] {
  std::array<FeatureFlag, kFeatureFlags.size() + kRetiredFlags.size()> flags{};
  std::ranges::merge(kFeatureFlags, kRetiredFlags, flags.begin(), {}, &FeatureFlag::name, &FeatureFlag::name);
  return flags;
}();

constexpr Release kRelease{"0.9.0", 1, 3, kKnownFlags};

}  // namespace

const Release& release() { return kRelease; }

}  // namespace warren

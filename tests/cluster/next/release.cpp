// Other releases for tests. They have another version and other protocols, one stable feature flag more and one on trial.

#include "base/release.h"

#include "base/feature_list.h"

#include <algorithm>
#include <vector>

namespace warren {

namespace {

std::vector<FeatureFlag> flags_of_release() {
  std::vector<FeatureFlag> flags(kFeatureFlags.begin(), kFeatureFlags.end());
  flags.insert(flags.end(), kRetiredFlags.begin(), kRetiredFlags.end());
  flags.push_back({"on_trial", Stability::experimental, "what the later release tries"});
  flags.push_back({"written_anew", Stability::stable, "what the later release stores in another form"});
  std::ranges::sort(flags, {}, &FeatureFlag::name);
  return flags;
}

}  // namespace

const Release& release() {
  static const auto* const flags = new std::vector<FeatureFlag>(flags_of_release());  // outlives all threads
  static const Release made{WARREN_TEST_VERSION, WARREN_TEST_PROTOCOL_MIN, WARREN_TEST_PROTOCOL_MAX, *flags};
  return made;
}

}  // namespace warren

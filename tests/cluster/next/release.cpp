// Other releases for tests. Later ones have all that this one has, one stable feature flag more and one on trial; an
// earlier one lacks what this one added.

#include "base/release.h"

#include "base/feature_list.h"

#include <algorithm>
#include <vector>

namespace warren {

namespace {

std::vector<FeatureFlag> flags_of_release() {
  std::vector<FeatureFlag> flags(kFeatureFlags.begin(), kFeatureFlags.end());
#if WARREN_TEST_EARLIER
  std::erase_if(flags, [](const FeatureFlag& flag) {
    using enum Feature;
    const std::array kept{delivery_marks, replicated_queues, shared_bodies, standby, witness};
    return flag.stability != Stability::required && std::ranges::count(kept, flag.name, feature_name) == 0;
  });
#else
  flags.push_back({"on_trial", Stability::experimental, "what the later release tries"});
  flags.push_back({"written_anew", Stability::stable, "what the later release stores in another form"});
#endif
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

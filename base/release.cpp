// This release. Nothing else belongs into this file: a program that defines release() itself takes none of it.

#include "base/release.h"

#include "base/feature_list.h"

namespace warren {

namespace {

constexpr Release kRelease{"0.8.0", 1, 3, kFeatureFlags};

}  // namespace

const Release& release() { return kRelease; }

}  // namespace warren

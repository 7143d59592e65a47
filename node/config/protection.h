#pragma once
// Settings that ask for a protection that this server cannot give: encryption, an address, a login
// check or a denial. They stop the start, and the error names what to use instead. Pure.

#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "node/config/config.h"

namespace warren::config {

/// A key that belongs to a plugin and has no row in the option table.
struct UnreadSetting {
  std::string key, value;
  Origin origin;
};

/// `plugins` are the enabled ones. Each error has the origin and the key of its setting.
std::vector<Error> protection_faults(const Config& config, const std::vector<UnreadSetting>& unread,
                                     const std::set<std::string>& plugins);

/// Sets the options that follow from others: room for a token in the first frame, the lower of the
/// two limits of connections, and no rates if that deprecated feature is denied.
Result<void> set_implied_options(Config& config);

}  // namespace warren::config

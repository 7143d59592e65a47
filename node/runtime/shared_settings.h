#pragma once
// The settings that must be equal on all nodes, in a form that can be compared. Pure.

#include <map>
#include <string>

#include "node/config/config.h"

namespace warren::server {

using SettingValues = std::map<std::string, std::string>;

/// A family of keys may be long and may hold passwords, so the nodes compare a digest of it.
bool is_compared_by_digest(const config::OptionSpec& spec);

/// Returns a value for each key of the option table that has the cluster's scope. The spelling of a
/// value, such as its unit, does not affect the result. `salt` is the key of the digests.
SettingValues shared_settings(const config::Config& from, const std::string& salt);

}  // namespace warren::server

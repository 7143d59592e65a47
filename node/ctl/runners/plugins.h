#pragma once
// What rabbitmq-plugins does with the enabled_plugins file.

#include <set>
#include <string>

#include "base/result.h"
#include "node/config/plugins.h"

namespace warren::ctl {

using config::find_plugin;
using config::known_plugins;
using config::parse_enabled_plugins;
using config::PluginInfo;
using config::read_enabled_plugins;
using config::with_dependencies;

/// Replaces the file as a whole. Errors: io, naming the file.
Result<> write_enabled_plugins(const std::string& file, const std::set<std::string>& names);

}  // namespace warren::ctl

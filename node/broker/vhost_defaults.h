#pragma once
// Gives new virtual hosts the limits, operator policies and users that the settings name. Pure.

#include <vector>

#include "base/result.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

class Broker;

/// Puts the commands for the defaults directly behind each command that creates a virtual host, so
/// later commands of an import replace them. A user that exists keeps its password and tags. A
/// standby gets no users and policies but those of its primary.
/// Errors: invalid_argument, naming the setting, if a default is not valid.
Result<void> add_vhost_defaults(Broker& broker, std::vector<metadata::Command>& commands);

}  // namespace warren::broker

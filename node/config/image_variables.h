#pragma once
// Environment variables that RabbitMQ's container image turned into settings up to version 3.8.
// Later images refuse to start when one is set. Old compose files and test libraries still set
// them, so they keep their original meaning here.

#include <string>
#include <vector>

#include "base/result.h"
#include "node/config/node_env.h"

namespace warren::config {

struct VariableSetting {
  std::string key, value;
  Origin origin;
};

/// `name` is given without the RABBITMQ_ prefix.
bool is_image_variable(std::string_view name);

/// Returns the settings that the variables stand for. They override the configuration files,
/// because that image wrote them into those files.
/// Errors: a file with a user name or password cannot be read; the text names the variable.
Result<std::vector<VariableSetting>> image_settings(const EnvView& env, const FileSystem& files);

}  // namespace warren::config

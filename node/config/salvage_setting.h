#pragma once
// Lets a tool keep its security settings when this_node_env() fails.

#include <sstream>
#include <string>

#include "node/config/formats/env_conf.h"
#include "node/config/formats/text_file.h"
#include "node/config/node_env.h"

namespace warren::config {

/// Looks up one RABBITMQ_ variable although the settings as a whole are invalid. A malformed
/// assignment is returned as it stands, so that it counts as a bad value and not as a missing one.
inline std::string salvage_setting(const std::string& name) {
  EnvView env = process_environment();
  std::string value = env[name];
  if (!value.empty()) return value;
  std::string file = env["RABBITMQ_CONF_ENV_FILE"];
  if (file.empty()) file = "/etc/rabbitmq/rabbitmq-env.conf";
  const auto text = read_text(os_files(), file);
  const std::string bare = name.substr(name.find('_') + 1);
  std::istringstream lines(text ? *text : "");
  for (std::string line; std::getline(lines, line);) {
    if (line.find(bare) == std::string::npos) continue;
    const auto parsed = parse_env_conf(line, file, env);
    if (!parsed) return line;
    for (const auto& [key, assigned] : parsed->values)
      if (key == name || key == bare) value = assigned.value;
  }
  return value;
}

}  // namespace warren::config

#pragma once
// Reads the configuration as load_config() does, and goes on behind each fault.

#include <vector>

#include "base/result.h"
#include "node/config/config.h"

namespace warren::config {

struct ExaminedConfig {
  Config config;              ///< a faulty setting has its earlier value or its default
  std::vector<Error> faults;  ///< each once; a start reports the first
};

ExaminedConfig examine_config(const EnvView& env, const FileSystem& files, NodeEnv node_env,
                              const std::vector<Override>& overrides = {});

}  // namespace warren::config

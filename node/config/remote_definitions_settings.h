#pragma once
// The address from which a node loads definitions when it starts.

#include <string>

#include "base/result.h"
#include "node/config/client_tls.h"

namespace warren::config {

struct RemoteDefinitionsSettings {
  std::string url;  ///< empty: nothing is loaded
  ClientTls tls;
};

/// Errors: invalid_argument or unsupported.
Result<RemoteDefinitionsSettings> make_remote_definitions_settings(const Config& config);

}  // namespace warren::config

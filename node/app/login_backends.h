#pragma once
// Builds the chains of login backends from the settings.

#include "base/result.h"
#include "node/access/login_chain.h"

namespace warren {
class Logger;
namespace config {
struct ProtectionSettings;
}
}  // namespace warren

namespace warren::server {

class Loop;

/// Sets `backends` and `http_backends` of `options`. A backend that is named several times is made
/// once. Requires: `loop` and `log` outlive the backends.
/// Errors: a backend cannot be made, such as when a key file cannot be read.
Result<void> add_login_backends(const config::ProtectionSettings& settings, Loop& loop, Logger& log,
                                access::LoginOptions& options);

}  // namespace warren::server

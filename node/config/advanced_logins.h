#pragma once
// Translates the chain of login backends and the cache's settings in advanced.config into lines of
// rabbitmq.conf. Pure.

#include <string>

#include "base/result.h"
#include "node/config/advanced.h"
#include "node/config/formats/erlang_terms.h"

namespace warren::config {

/// `key` is `auth_backends` or `http_dispatch.auth_backends`.
/// Errors: invalid_argument, unsupported; both with file and line.
Result<void> translate_login_chain(const std::string& key, const Term& list,
                                   const std::string& file, AdvancedText& out);

/// Translates one setting of rabbitmq_auth_backend_cache. Errors: as above.
Result<void> translate_login_cache(const std::string& key, const Term& value,
                                   const std::string& file, AdvancedText& out);

}  // namespace warren::config

#pragma once
// Translates the settings of rabbitmq_auth_backend_ldap in advanced.config into lines of
// rabbitmq.conf. Pure.

#include <string>

#include "base/result.h"
#include "node/config/advanced.h"
#include "node/config/formats/erlang_terms.h"

namespace warren::config {

/// Adds the lines of one setting other than `ssl_options`.
/// Errors: invalid_argument with file and line.
Result<void> add_ldap_lines(const std::string& key, const Term& value, const std::string& file,
                            AdvancedText& out);

}  // namespace warren::config

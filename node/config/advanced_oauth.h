#pragma once
// Translates the settings of rabbitmq_auth_backend_oauth2 in advanced.config into lines of
// rabbitmq.conf. Pure.

#include <functional>
#include <string>

#include "base/result.h"
#include "node/config/formats/erlang_terms.h"

namespace warren::config {

/// Adds the lines for a key of rabbitmq.conf whose value is a text, a list or a map.
using AddSetting = std::function<void(const std::string& key, const Term& value)>;

/// Errors: unsupported, with file and line. The text never contains a key.
Result<void> translate_oauth_setting(const std::string& file, const std::string& key,
                                     const Term& value, const AddSetting& add);

}  // namespace warren::config

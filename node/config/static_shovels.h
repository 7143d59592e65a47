#pragma once
// Static shovels: the terms of `{rabbitmq_shovel, [{shovels, ...}]}`, in the current form and in
// that of RabbitMQ 3.6, as the JSON value that a dynamic shovel has. Pure.

#include <string>
#include <vector>

#include "base/result.h"
#include "node/config/formats/conf_file.h"
#include "node/config/formats/erlang_terms.h"

namespace warren::config {

/// One line `shovel.static.<name> = <JSON>` for each shovel in the settings of the plugin.
/// Errors: invalid_argument with file and line. The text never holds a URI.
Result<std::vector<ConfLine>> static_shovel_lines(const Term& settings, const std::string& file);

}  // namespace warren::config

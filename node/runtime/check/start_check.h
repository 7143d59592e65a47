#pragma once
// `rabbitmq-server --check`: reads what a start would read, and reports every fault. It opens no
// socket, writes no file and does not open the store.

#include <string_view>
#include <vector>

#include "node/config/config.h"

namespace warren::server {

/// Prints the findings, and returns the exit status: 0, or 78 after a fault.
int check_start(const std::vector<config::Override>& overrides, std::string_view node_override);

}  // namespace warren::server

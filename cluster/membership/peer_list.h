#pragma once
// Reads the list of peers that an operator's program has printed. Pure.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren::membership {

/// The words of `text` are names of nodes, or hosts as for peers_on_hosts(). Returns the names in
/// ascending order, each once. Errors: invalid_argument, with a text that begins with "has
/// printed".
Result<std::vector<std::string>> peers_in_list(std::string_view text, const std::string& self);

}  // namespace warren::membership

#pragma once
// The shovels that the key `internal` protects from deletion. Pure.

#include <string_view>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

/// Returns false if there is no such shovel.
bool is_protected_shovel(const metadata::Catalogue& catalogue, std::string_view vhost,
                         std::string_view name);

}  // namespace warren::broker

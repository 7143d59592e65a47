#pragma once
// The hidden global parameter with the place of a dynamic shovel in its source stream.
// node/bridges writes it. Backups and standby clusters have it too. Pure.

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

inline constexpr std::string_view kShovelPlacePrefix = "warren_state_shovel_";

std::string shovel_place_name(const metadata::ParameterDef& shovel);

/// Returns the record as an exported global parameter, with the fields that hold in any cluster.
/// Its further field `pass` names the receipts of the shovel's messages in this cluster.
/// The result is empty unless `parameter` is a shovel that has begun to read a stream.
std::optional<boost::json::object> exported_shovel_place(const metadata::Catalogue& catalogue,
                                                         const metadata::ParameterDef& parameter);

/// The commands that send a standby's shovels back to their original starting points, unless the
/// standby's queues are known to cover their places.
std::vector<metadata::Command> rewind_shovel_places(const metadata::Catalogue& catalogue);

}  // namespace warren::broker

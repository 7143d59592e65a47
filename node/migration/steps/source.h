#pragma once
// Makes the way to the old broker from a command's arguments and from that broker's listeners.
// Pure.

#include <string>
#include <vector>

#include "node/migration/core/part.h"

namespace warren::migration {

/// Errors: invalid_argument. The text never quotes an address, which may hold a password.
Result<Source> source_of(const json::object& args);

/// Adds the listeners of all nodes to `source`, whose HTTP addresses have answered. `ports` is the
/// option --ports. Errors: invalid_argument; unsupported if there is no listener for AMQP.
Result<void> add_listeners(Source& source, const Estate& estate, const std::string& ports,
                           Findings& findings);

/// The beginning of the names of the users that this cluster creates on the old broker.
std::string own_user_prefix(const metadata::Catalogue& catalogue);

/// The requests that delete this cluster's users on the old broker, whose users `listed` are. An
/// interrupted step may have left one behind. The user of `source` sends them, so it goes last.
std::vector<ApiRequest> own_user_deletions(const metadata::Catalogue& catalogue,
                                           const Source& source, const json::array& listed);

/// The requests that give `user` all permissions in these virtual hosts.
std::vector<ApiRequest> grants(const std::string& user, const std::vector<std::string>& vhosts);

}  // namespace warren::migration

#pragma once
// The facts that a cluster stores about the other one, as global parameters that are not copied. A
// primary records its standbys, and a standby the members, level and profile of its primary. Pure.

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "node/standby/link/site_env.h"

namespace warren::standby {

using Commands = std::vector<metadata::Command>;

struct KnownStandby {
  std::string id, name;
  std::vector<std::string> addresses;  ///< empty if the standby has not named any
  bool operator==(const KnownStandby&) const = default;
};

/// Beyond this number, the record of a new standby replaces another one.
inline constexpr std::size_t kKnownStandbysMax = 16;

/// The clusters that have followed this one in its present epoch.
std::vector<KnownStandby> known_standbys(const metadata::Catalogue& catalogue);
/// Each function that returns commands returns none if the catalogue is up to date.
Commands record_standby(const metadata::Catalogue& catalogue, const KnownStandby& standby);
/// Without an id, all standbys are forgotten.
Commands forget_standbys(const metadata::Catalogue& catalogue, const std::string& id = {});

/// The valid entries of the field `addresses`, at most kAddressesMax.
std::vector<std::string> addresses_in(const json::object& fields);
/// The addresses that another cluster has last reported for its members, in either role.
std::vector<std::string> members_of(const metadata::Catalogue& catalogue, const std::string& id);
/// All known addresses of another cluster. Those in the role come first, because an operator may
/// have chosen them.
std::vector<std::string> addresses_of(const metadata::Catalogue& catalogue, const std::string& id);
/// Records the members of the cluster that this one follows or has yet to fence. The commands fail
/// if the role has changed.
Commands record_members_of_primary(const metadata::Catalogue& catalogue,
                                   const std::vector<std::string>& addresses);

std::optional<metadata::CompatLevel> level_of_primary(const metadata::Catalogue& catalogue);
/// A standby takes the primary's level when the copy begins and whenever that level changes. A
/// level that an operator sets in between stays. The commands fail unless it is still a standby.
Commands take_level(const metadata::Catalogue& catalogue, metadata::CompatLevel level);

/// The profile that was recorded last (fitness.h); empty if there is none.
json::object profile_of_primary(const metadata::Catalogue& catalogue);
Commands record_profile(const metadata::Catalogue& catalogue, json::object profile);

}  // namespace warren::standby

#pragma once
// The record of the cluster's last complete backup. It is kept as a global parameter, so every
// member has it. Definitions neither export nor import it. Pure.

#include <cstdint>
#include <optional>
#include <string_view>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

inline constexpr std::string_view kLastBackupParameter = "warren_last_backup";

struct LastBackup {
  std::int64_t began_ms{0};  ///< Unix time; the backup is complete up to this moment
  std::int64_t ended_ms{0};
  std::int64_t messages{0};
  std::int64_t bytes{0};  ///< the size of the file
  bool operator==(const LastBackup&) const = default;
};

/// Returns nothing if no backup was recorded, or if the parameter does not have this shape.
std::optional<LastBackup> last_backup(const metadata::Catalogue& catalogue);

metadata::Command record_backup(const LastBackup& backup);

}  // namespace warren::broker

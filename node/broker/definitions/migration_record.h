#pragma once
// The global parameters that hold the state of a migration. One of them has a password, so no user
// may list, export or change them.

#include <string_view>

namespace warren::broker {

inline constexpr std::string_view kMigrationRecordPrefix = "warren_migration_";

constexpr bool is_migration_record(std::string_view name) {
  return name.starts_with(kMigrationRecordPrefix);
}

}  // namespace warren::broker

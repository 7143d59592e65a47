#pragma once
// The records of the cluster's last complete backup and of unfinished restores. They are global
// parameters, so every member has them. Definitions neither export nor import them. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/metadata/catalogue.h"
#include "node/message/message.h"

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

/// `key` names a file and the queues that it is restored into. `run` is what the tool needs to go
/// on where it stopped.
std::optional<std::string> unfinished_restore(const metadata::Catalogue& catalogue,
                                              std::string_view key);
bool has_unfinished_restore(const metadata::Catalogue& catalogue);
metadata::Command record_restore(std::string_view key, std::string_view run);
metadata::Command forget_restore(std::string_view key);

/// The mark of the messages that this restore loads. It is never 0.
RestoreMark restore_mark_of(std::string_view key);
/// Gives the record at `copy` the mark of `original`, unless that restore has finished.
void pass_restore_mark(const metadata::Catalogue& catalogue, const MessageView& original,
                       char* copy);

/// True for the names of these global parameters.
bool is_backup_record(std::string_view name);

}  // namespace warren::broker

#pragma once
// Decides which queues and definitions of a backup a restore brings back, and under which names.
// Pure.

#include <boost/json/value.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/result.h"
#include "node/backup/backup_file.h"

namespace warren::backup {

struct RestoreRequest {
  std::optional<std::string> vhost{};
  /// The name of a queue of the backup, or else a regular expression.
  std::optional<std::string> queue{};
  std::optional<std::string> new_name{};
  std::optional<std::string> new_vhost{};
  bool inert{false};  ///< the targets that the restore declares are inert
};

struct RestorePlan {
  /// The queue that each selected queue of the backup is loaded into, by its number.
  std::map<std::uint32_t, QueueName> targets;
  /// Imported before the messages are loaded.
  boost::json::value definitions;
  /// Imported last, so that no shovel moves messages between queues that are half restored.
  boost::json::array shovels;
  /// The MQTT sessions and retained messages. A restore of single queues has none.
  boost::json::array mqtt_state;
};

/// Whether the definition of a queue or of a delayed exchange has the mark of an inert one.
bool is_marked_inert(const boost::json::value& definition);

/// A complete restore imports all definitions of the backup. A narrowed one only adds objects that
/// `live`, the definitions of the target cluster, does not have.
/// Errors: invalid_argument, not_found (nothing is selected).
Result<RestorePlan> plan_restore(const BackupSummary& backup, const RestoreRequest& request,
                                 const boost::json::value& live);

}  // namespace warren::backup

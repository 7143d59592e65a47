#pragma once
// Handles a data folder that holds RabbitMQ's data. The node never uses such a folder, and moves it
// aside if exported definitions are available. This runs at startup, before the node writes
// anything to the folder.

#include <string>
#include <vector>

#include "base/result.h"

namespace warren::server {

/// The data folder and the available definitions.
struct ForeignData {
  std::string data_dir;                  ///< as this node would use it
  std::vector<std::string> definitions;  ///< files that are loaded at the start anyway
};

/// The outcome of succeed_rabbitmq().
struct Succession {
  std::string moved_to;     ///< empty: nothing was moved by this call
  std::string definitions;  ///< to load at this start; empty = only those in the settings
};

/// Moves RabbitMQ's folder aside if there are definitions to continue with: those in the settings,
/// or else `definitions.json` in the parent of all data folders (/var/lib/rabbitmq). A crash at any
/// point leaves either the old folder, or the new one with a note of what to load. Errors: conflict
/// if there are no definitions or RabbitMQ is running on the folder; io.
Result<Succession> succeed_rabbitmq(const ForeignData& data);

/// Records that the definitions have been loaded, so that later starts do not load them again.
void forget_succession(const std::string& data_dir);

}  // namespace warren::server

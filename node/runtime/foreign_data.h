#pragma once
// A data folder in which RabbitMQ kept its data: never entered, and moved aside when its
// definitions were exported. Used while the node starts, before anything of ours is in the folder.

#include <string>
#include <vector>

#include "base/result.h"

namespace warren::server {

/// What is there, and where.
struct ForeignData {
  std::string data_dir;                  ///< as this node would use it
  std::vector<std::string> definitions;  ///< files that are loaded at the start anyway
};

/// What becomes of it.
struct Succession {
  std::string moved_to;  ///< empty: nothing was moved by this call
  std::string
      definitions;  ///< to be loaded at this start; empty: nothing but what the settings name
};

/// Moves a folder of RabbitMQ's aside when there are definitions to go on with: those of the
/// settings, else `definitions.json` in the folder above all data folders (/var/lib/rabbitmq). A
/// crash at any point leaves either the old folder or the new one with a note of what is to be
/// loaded. Errors: conflict when there are no definitions, or RabbitMQ runs on the folder; io.
Result<Succession> succeed_rabbitmq(const ForeignData& data);

/// The definitions are in: they are not loaded at later starts.
void forget_succession(const std::string& data_dir);

}  // namespace warren::server

#include "node/runtime/reset_guard.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace warren::server {

namespace {

/// Empty if the setting is off.
std::string reset_marker_of(const config::Config& config) {
  if (!config.get_bool("prevent_startup_if_node_was_reset")) return {};
  return config.env().data_dir + "/node_initialized.marker";
}

}  // namespace

Result<void> check_not_reset(const config::Config& config, bool alone) {
  const std::string marker = reset_marker_of(config);
  std::error_code unreadable;
  if (marker.empty() || !alone || !std::filesystem::exists(marker, unreadable) ||
      std::filesystem::exists(config.env().data_dir + "/store", unreadable))
    return {};
  return make_error(
      Errc::conflict,
      fmt::format("this node has run before and has no data now, and "
                  "prevent_startup_if_node_was_reset is true. Restore its data or let it join a "
                  "cluster. To start it empty, delete {}",
                  marker));
}

void note_initialized(const config::Config& config, Logger& log) {
  const std::string marker = reset_marker_of(config);
  if (!marker.empty() && !std::ofstream(marker, std::ios::app))
    log.warning(LogArea::general, "cannot write {}, so a reset of this node will not be noticed",
                marker);
}

}  // namespace warren::server

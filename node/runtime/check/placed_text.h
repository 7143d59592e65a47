#pragma once
// Finds the line of the configuration that a fault in a file or a port goes back to.

#include <string>
#include <utility>

#include "node/config/config.h"

namespace warren::server {

/// Puts the origin of the setting that `text` concerns in front of it. That is the given setting
/// whose key the text names, or else the one whose value it names; a longer one wins.
inline std::string placed_text(const config::Config& config, const std::string& text) {
  std::string origin;
  std::pair<bool, std::size_t> best{false, 0};
  for (const config::Entry& entry : config.entries()) {
    if (entry.origin.kind == config::OriginKind::default_value) continue;
    const bool names_key = text.find(entry.key) != std::string::npos;
    const bool is_path = entry.text.size() > 1 && entry.text.find('/') != std::string::npos;
    const bool names_value = text.find(is_path ? entry.text : "'" + entry.text + "'") != text.npos;
    if (!names_key && !names_value) continue;
    if (const std::pair fit(names_key, names_value ? entry.text.size() : 0); fit > best) {
      best = fit;
      origin = entry.origin.text() + ": ";
    }
  }
  return origin + text;
}

}  // namespace warren::server

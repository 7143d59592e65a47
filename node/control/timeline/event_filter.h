#pragma once
// Selects the events of the timeline that a call asks for and may see. Pure.

#include <boost/json/object.hpp>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/clock.h"

namespace warren::server {

/// The arguments are those of list_events in node/control/methods.yaml.
class EventFilter {
 public:
  explicit EventFilter(const boost::json::object& args);

  Millis since_ms() const { return since_ms_; }
  Millis until_ms() const { return until_ms_; }
  /// Takes a row of timeline_row() and the event's line. Order: the newest first, because the users
  /// of a virtual host do not see the events before its last deletion. Only that tells apart two
  /// hosts of one name that have no ids.
  bool accepts(const boost::json::object& row, std::string_view line);

 private:
  bool is_visible(const boost::json::object& row);
  bool has_text(const boost::json::object& row, std::string_view line) const;

  const Millis since_ms_, until_ms_;
  const std::string node_, queue_, kind_, text_;
  const bool objects_only_, with_nodes_;
  std::optional<std::set<std::string>> vhosts_;  ///< nothing stands for all
};

}  // namespace warren::server

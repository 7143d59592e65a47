#pragma once
// One event of the timeline, and the line of text in which it is stored and sent. Pure.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"

namespace warren::timeline {

/// Names one process that records events. Each start of a node draws a new number.
using Origin = std::uint64_t;

struct Event {
  Origin origin{0};
  std::uint64_t sequence{0};  ///< counts the events of the origin, from 1
  Millis wall_ms{0};
  bool is_audited{false};
  std::string reporter;  ///< the name of the node that has recorded it
  /// The form is that of the audit log: the action or the kind, and then `key=value` fields.
  std::string line;

  std::string_view first_word() const { return std::string_view(line).substr(0, line.find(' ')); }
  /// The id of the event's virtual host, which is the last field of the line; 0 = none.
  std::uint64_t vhost_id() const;
  /// The line without that id.
  std::string_view shown_line() const;
  bool operator==(const Event&) const = default;
};
using EventRef = std::shared_ptr<const Event>;

void append_vhost_id(std::string& line, std::uint64_t id);

/// Appends the event as one line with a checksum.
void append_event(std::string& out, const Event& event);
/// Takes the first line off `text`. Returns null if that line is damaged or unfinished.
EventRef take_event(std::string_view& text);

}  // namespace warren::timeline

#include "node/runtime/timeline/timeline_event.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "base/crc32c.h"

namespace warren::timeline {

namespace {

std::string_view take_event_word(std::string_view& line) {
  const std::size_t end = line.find(' ');
  const std::string_view word = line.substr(0, end);
  line.remove_prefix(end == std::string_view::npos ? line.size() : end + 1);
  return word;
}

template <class Number>
bool take_event_number(std::string_view& line, Number& out, int base) {
  const std::string_view word = take_event_word(line);
  const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), out, base);
  return error == std::errc() && end == word.data() + word.size();
}

constexpr std::string_view kVhostIdField = " vhost_id=";

}  // namespace

void append_vhost_id(std::string& line, std::uint64_t id) {
  line += fmt::format("{}{}", kVhostIdField, id);
}

/// A name that contains the field's text is quoted, so no number ends the line after it.
std::uint64_t Event::vhost_id() const {
  const std::size_t at = line.rfind(kVhostIdField);
  if (at == std::string::npos) return 0;
  std::string_view rest = std::string_view(line).substr(at + kVhostIdField.size());
  std::uint64_t id = 0;
  return take_event_number(rest, id, 10) && rest.empty() ? id : 0;
}

std::string_view Event::shown_line() const {
  return std::string_view(line).substr(0,
                                       vhost_id() == 0 ? line.size() : line.rfind(kVhostIdField));
}

void append_event(std::string& out, const Event& event) {
  const std::string body =
      fmt::format("{:x} {} {} {} {} {}", event.origin, event.sequence, event.wall_ms,
                  event.is_audited ? "audit" : "event", event.reporter, event.line);
  out += fmt::format("{:08x} {}\n", crc32c(0, body), body);
}

EventRef take_event(std::string_view& text) {
  const std::size_t end = text.find('\n');
  if (end == std::string_view::npos) {
    text = {};
    return nullptr;
  }
  std::string_view line = text.substr(0, end);
  text.remove_prefix(end + 1);
  Event event;
  std::uint32_t checksum = 0;
  if (!take_event_number(line, checksum, 16) || checksum != crc32c(0, line) ||
      !take_event_number(line, event.origin, 16) || !take_event_number(line, event.sequence, 10) ||
      !take_event_number(line, event.wall_ms, 10))
    return nullptr;
  event.is_audited = take_event_word(line) == "audit";
  event.reporter = take_event_word(line);
  event.line = line;
  return std::make_shared<const Event>(std::move(event));
}

}  // namespace warren::timeline

#include "base/audit.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"

namespace warren {

namespace {

constexpr std::size_t kAuditValueMaxBytes = 1024;

bool is_audit_literal(std::string_view word) {
  if (word == "true" || word == "false") return true;
  if (word.starts_with('-')) word.remove_prefix(1);
  return !word.empty() && word.find_first_not_of("0123456789") == std::string_view::npos;
}

bool is_audit_word(std::string_view value) {
  const auto plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("_-./@:,*+").find(c) != std::string_view::npos;
  };
  return !value.empty() && std::ranges::all_of(value, plain) && !is_audit_literal(value);
}

void append_audit_field(std::string& out, std::string_view key, std::string_view value) {
  out.append(" ").append(key).append("=");
  if (value.size() > kAuditValueMaxBytes)
    append_json_string(out, fmt::format("{}...", value.substr(0, kAuditValueMaxBytes)));
  else if (is_audit_word(value))
    out += value;
  else
    append_json_string(out, value);
}

/// Returns the length in bytes of the value at the start of `text`.
std::size_t audit_value_length(std::string_view text) {
  if (!text.starts_with('"')) return std::min(text.find(' '), text.size());
  std::size_t at = 1;
  while (at < text.size() && text[at] != '"') at += text[at] == '\\' ? 2 : 1;
  return std::min(at + 1, text.size());
}

}  // namespace

AuditLine& AuditLine::add(std::string_view key, std::string_view value) {
  append_audit_field(fields_, key, value);
  return *this;
}

AuditLine& AuditLine::add_number(std::string_view key, std::int64_t value) {
  fields_.append(" ").append(key).append("=").append(std::to_string(value));
  return *this;
}

AuditLine& AuditLine::add_flag(std::string_view key, bool value) {
  fields_.append(" ").append(key).append(value ? "=true" : "=false");
  return *this;
}

std::string AuditLine::text(const Actor& actor) const {
  std::string out = action_;
  append_audit_field(out, "user", actor.user);
  if (!actor.address.empty()) append_audit_field(out, "address", actor.address);
  append_audit_field(out, "via", actor.via);
  out += fields_;
  if (!actor.client.empty()) append_audit_field(out, "client", actor.client);
  return out;
}

void AuditLine::write(Logger& log, const Actor& actor, LogLevel level) const {
  if (actor.audited() && log.enabled(level, LogArea::audit))
    log.write(level, LogArea::audit, text(actor));
}

void AuditLine::write_failed(Logger& log, const Actor& actor, Errc code, LogLevel level) const {
  if (code == Errc::timeout || code == Errc::unavailable || code == Errc::cancelled)
    AuditLine(*this).add("outcome", "unknown").write(log, actor, level);
}

std::string audit_line_json(std::string_view line) {
  std::string out = "{\"action\":";
  const std::size_t action = std::min(line.find(' '), line.size());
  append_json_string(out, line.substr(0, action));
  line.remove_prefix(action);
  while (line.starts_with(' ')) {
    const std::size_t equals = line.find('=');
    if (equals == std::string_view::npos) break;
    out += ',';
    append_json_string(out, line.substr(1, equals - 1));
    out += ':';
    line.remove_prefix(equals + 1);
    const std::string_view value = line.substr(0, audit_value_length(line));
    if (value.starts_with('"') || is_audit_literal(value))
      out += value;
    else
      append_json_string(out, value);
    line.remove_prefix(value.size());
  }
  return out + "}";
}

}  // namespace warren

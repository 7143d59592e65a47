#pragma once
// A line of the audit log (docs/operate/audit.md): who changed which object, and from where. Pure.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/requester.h"
#include "base/result.h"

namespace warren {

/// RabbitMQ's names for the command-line tools, which log in with the cookie, and for the broker.
inline constexpr const char* kCliUser = "rmq-cli";
inline constexpr const char* kInternalUser = "rmq-internal";

/// The person or program that asks for a change.
struct Actor {
  std::string user{};
  std::string address{};
  std::string via{};     ///< the entry point: cli, http, amqp or boot; empty = no line is written
  std::string client{};  ///< the name of the connection or of the tool's process
  Requester requester{};

  bool audited() const { return !via.empty(); }
  /// Returns the same user without auditing, for a change whose audit line the caller writes
  /// itself.
  Actor for_events() const { return {.user = user, .requester = requester}; }
};

/// Shape: `action user=... address=... via=... key=value ...`. A value that is not one plain word
/// is a JSON string, so that no name can forge a field or a line. Long values are cut.
class AuditLine {
 public:
  explicit AuditLine(std::string_view action) : action_(action) {}

  AuditLine& add(std::string_view key, std::string_view value);
  AuditLine& add_number(std::string_view key, std::int64_t value);
  AuditLine& add_flag(std::string_view key, bool value);

  /// The action and its object, without an actor.
  std::string subject() const { return action_ + fields_; }
  std::string text(const Actor& actor) const;
  void write(Logger& log, const Actor& actor, LogLevel level = LogLevel::info) const;
  /// Writes nothing for a refusal, and `outcome=unknown` when the change may still take effect.
  void write_failed(Logger& log, const Actor& actor, Errc code,
                    LogLevel level = LogLevel::info) const;

 private:
  std::string action_, fields_;
};

/// The fields of AuditLine::text as a JSON object, with the first word as "action".
std::string audit_line_json(std::string_view line);

}  // namespace warren

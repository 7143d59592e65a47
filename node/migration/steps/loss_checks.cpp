#include "node/migration/steps/loss_checks.h"

#include <fmt/format.h>

#include "node/access/patterns.h"

namespace warren::migration {

void check_limits(const ObjectName& name, QueueKind kind, const QueueLimits& source,
                  const QueueLimits& target, Side to, Findings& findings) {
  const auto limit = stricter_limit(source, target);
  const bool is_stream = kind == QueueKind::stream;
  if (!limit || (kind != QueueKind::ordinary && !is_stream)) return;
  const char* const outcome = is_stream              ? "that copy keeps fewer messages"
                              : limit->capacity == 0 ? "its messages wait until that is changed"
                                                     : "its messages wait unless all of them fit";
  findings.left_behind.add(fmt::format("{} has {} only {}, so {}",
                                       describe(is_stream ? "stream" : "queue", name),
                                       limit->setting, place_of(to), outcome));
}

/// A queue without consumers is meant to let its messages expire.
void check_short_lived_queues(const Estate& estate, Findings& findings) {
  std::size_t count = 0;
  for (const auto& [name, queue] : estate.queues) {
    if (queue.kind != QueueKind::ordinary) continue;
    if (queue.auto_delete || (queue.has_exclusive_consumer && !queue.limits.has_short_ttl()))
      findings.differences.add(
          fmt::format("{} is polled because it {}, so a message with an expiration below a few "
                      "seconds can expire unless its publishers and consumers change over together",
                      describe("queue", name),
                      queue.auto_delete ? "is auto-delete" : "has an exclusive consumer"));
    if (!queue.limits.has_short_ttl()) continue;
    if (!queue.consumers.empty()) ++count;
    if (queue.auto_delete && queue.limits.expires_between_gets() &&
        (!queue.consumers.empty() || !queue.limits.has_dead_letter_exchange))
      findings.blockers.add(fmt::format(
          "{} is auto-delete and has a time to live of {} ms, so it loses messages unless its "
          "publishers and consumers change over together",
          describe("queue", name), queue.limits.ttl_ms));
  }
  if (count > kStandingLanesMax)
    findings.blockers.add(fmt::format(
        "{} queues with consumers have a short time to live, and the migration serves only {} of "
        "them without delay; the others can lose messages",
        count, kStandingLanesMax));
}

void check_retry_permissions(const Estate& estate, Findings& findings) {
  const std::string exchange = fmt::format("{}{:016}.x", kOwnPrefix, 0);
  access::Patterns patterns;
  for (const json::value& item : array_in(estate.definitions, "permissions")) {
    const json::object& row = object_of(item);
    const auto permits_any = [&row](const char* key) {
      return !text_in(row, key).empty() && text_in(row, key) != "^$";
    };
    if (permits_any("read") && permits_any("write") &&
        !patterns.matches(text_in(row, "write"), exchange))
      findings.differences.add(fmt::format(
          "{} may not publish to the old broker's exchanges that begin with '{}', which a consumer "
          "needs if it retries through the exchange of a delivery",
          describe("user", {text_in(row, "vhost"), text_in(row, "user")}), kOwnPrefix));
  }
}

}  // namespace warren::migration

// Whatever the operator discards stays gone, and no stored offset or retained message goes unasked.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

void check_wholesale_deletion(const Evidence& evidence, const Request& request, Verdict& verdict) {
  if (request.succeeded_at == kNever || !evidence.is_calm({request.sent_at, request.succeeded_at}))
    return;
  for (const Delivery* delivery : evidence.deliveries(request.queue)) {
    const Message& message = evidence.history.messages[delivery->message];
    if (message.publishes.size() == 1 && message.confirmed_at() < request.sent_at &&
        delivery->at > evidence.in_flight(request.succeeded_at).end)
      verdict.violations.emplace(
          "removed-stays-removed",
          fmt::format("it was deleted by {}:{}", time_text(request.succeeded_at),
                      evidence.describe(request.queue, delivery->message)));
  }
}

bool is_certain(const Evidence& evidence, const ValueAccess& access) {
  return access.span.end != kNever && evidence.is_calm(access.span);
}

Micros written_by(const Evidence& evidence, const ValueAccess& write) {
  if (is_certain(evidence, write)) return write.span.end;
  const Micros left_at = evidence.history.connections[write.connection].open.end;
  return evidence.in_flight(std::min(write.span.end, left_at)).end;
}

/// A read finds the value of a write that no other write has certainly followed.
void check_read_value(const Evidence& evidence, const ValueAccess& read, Verdict& verdict) {
  std::vector<const ValueAccess*> writes;
  std::optional<Micros> replaced_at;
  for (const ValueAccess& write : evidence.history.value_accesses) {
    if (write.kind != ValueAccess::Kind::write || write.name != read.name ||
        write.span.begin > read.span.end)
      continue;
    writes.push_back(&write);
    if (is_certain(evidence, write) && write.span.end + kTransit < read.span.begin)
      replaced_at = std::max(replaced_at.value_or(0), write.span.begin);
  }
  const auto explains = [&](const ValueAccess* write) {
    return write->value == read.value && written_by(evidence, *write) >= replaced_at.value_or(0);
  };
  if ((!read.value && !replaced_at) || std::ranges::any_of(writes, explains)) return;
  const auto text_of = [](const ValueAccess& access) {
    return fmt::format("{} from {} to {}", access.value ? std::to_string(*access.value) : "nothing",
                       time_text(access.span.begin), time_text(access.span.end));
  };
  std::string story = fmt::format("'{}' has {}", read.name, text_of(read));
  for (const ValueAccess* write : writes) story += "\n    it was given " + text_of(*write);
  verdict.violations.emplace("last-value-is-kept", story);
}

}  // namespace

void check_discards(const Evidence& evidence, Verdict& verdict) {
  for (const Request& request : evidence.history.requests)
    if (request.kind == Request::Kind::delete_queue && request.is_wholesale)
      check_wholesale_deletion(evidence, request, verdict);
  for (const ValueAccess& access : evidence.history.value_accesses)
    if (access.kind == ValueAccess::Kind::read && is_certain(evidence, access))
      check_read_value(evidence, access, verdict);
}

}  // namespace warren::simulation::combined

// A finished backup holds every message that was confirmed before it began and was still waiting at
// its end.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

bool was_waiting_throughout(const Evidence& evidence, const Backup& backup, MessageId id) {
  const Message& message = evidence.history.messages[id];
  // After a repetition, the confirmed copy may be gone, and a late one may have been delivered.
  if (!message.wants_confirm || message.publishes.size() > 1 ||
      evidence.arrival_of(message).end >= backup.span.begin)
    return false;
  if (evidence.history.queues[backup.queue].type == Queue::Type::stream)
    return !evidence.may_pass_retention(backup.queue, message, backup.span.end);
  const Deliveries deliveries = evidence.deliveries(backup.queue, id);
  const auto was_settled = [&backup](const Delivery* delivery) {
    return delivery->answer != Delivery::Answer::requeued &&
           delivery->answered_at <= backup.span.end;
  };
  const auto proves_presence = [&](const Delivery* delivery) {
    if (delivery->at > backup.span.end)
      return delivery->at > evidence.in_flight(backup.span.end).end;
    return delivery->answered_at > backup.span.end &&
           evidence.reason_for_return(*delivery, backup.span.end) == nullptr &&
           !evidence.may_be_absent(backup.queue, {delivery->at, backup.span.end});
  };
  return std::ranges::none_of(deliveries, was_settled) &&
         std::ranges::any_of(deliveries, proves_presence);
}

void check_backup(const Evidence& evidence, const Backup& backup, Verdict& verdict) {
  for (const Delivery* delivery : evidence.deliveries(backup.queue))
    if (!backup.messages.contains(delivery->message) &&
        was_waiting_throughout(evidence, backup, delivery->message))
      verdict.violations.emplace(
          "backup-is-whole", fmt::format("the backup from {} to {} lacks:{}",
                                         time_text(backup.span.begin), time_text(backup.span.end),
                                         evidence.describe(backup.queue, delivery->message)));
}

}  // namespace

void check_backups(const Evidence& evidence, Verdict& verdict) {
  for (const Backup& backup : evidence.history.backups) check_backup(evidence, backup, verdict);
}

}  // namespace warren::simulation::combined

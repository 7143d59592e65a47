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

/// Whether the backup needs nothing further for the message. It may have a job's results instead.
bool is_covered_by(const Evidence& evidence, const FlowBackup& backup, MessageId id) {
  const History& history = evidence.history;
  if (backup.messages.contains(id)) return true;
  bool is_seen_later = false;
  for (const QueueId queue : backup.queues)
    for (const Delivery* delivery : evidence.deliveries(queue, id)) {
      is_seen_later |= delivery->at > evidence.in_flight(backup.span.end).end;
      if (delivery->answer != Delivery::Answer::acknowledged ||
          delivery->answered_at > backup.span.end)
        continue;
      return !delivery->commit ||
             std::ranges::all_of(history.commits[*delivery->commit].results, [&](MessageId result) {
               return is_covered_by(evidence, backup, result);
             });
    }
  return !is_seen_later;
}

}  // namespace

void check_flow_backups(const Evidence& evidence, Verdict& verdict) {
  const History& history = evidence.history;
  for (const FlowBackup& backup : history.flow_backups)
    for (MessageId id = 0; id < history.messages.size(); ++id) {
      const Message& message = history.messages[id];
      const auto may_be_absent = [&](QueueId queue) {
        return evidence.may_be_absent(queue, {message.sent_at(), backup.span.end});
      };
      if (message.queues.empty() || std::ranges::count(backup.queues, message.queues[0]) == 0 ||
          message.publishes.size() > 1 || message.confirmed_at() >= backup.span.begin ||
          std::ranges::any_of(backup.queues, may_be_absent) || is_covered_by(evidence, backup, id))
        continue;
      verdict.violations.emplace(
          "backup-is-whole",
          fmt::format("the backup from {} to {} has neither this message nor its results:{}",
                      time_text(backup.span.begin), time_text(backup.span.end),
                      evidence.describe(message.queues[0], id)));
    }
}

void check_backups(const Evidence& evidence, Verdict& verdict) {
  for (const Backup& backup : evidence.history.backups) check_backup(evidence, backup, verdict);
}

}  // namespace warren::simulation::combined

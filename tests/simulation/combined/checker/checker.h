#pragma once
// Holds a history against docs/start/guarantees.md. It knows nothing of the product's code.

#include <map>
#include <string>
#include <vector>

#include "tests/simulation/combined/checker/evidence.h"

namespace warren::simulation::combined {

struct Verdict {
  /// The first violation of each broken invariant.
  std::map<std::string, std::string> violations;
  /// The number of lost or repeated messages that each reason has explained.
  std::map<std::string, std::size_t> reasons;
};

void check_law(const Evidence& evidence, Verdict& verdict);
void check_accounts(const Evidence& evidence, Verdict& verdict);
void check_discards(const Evidence& evidence, Verdict& verdict);
void check_answers(const Evidence& evidence, Verdict& verdict);
void check_flow_backups(const Evidence& evidence, Verdict& verdict);
void check_stops_and_restores(const Evidence& evidence, Verdict& verdict);
void check_repetitions(const Evidence& evidence, Verdict& verdict);
void check_order(const Evidence& evidence, Verdict& verdict);
void check_service(const Evidence& evidence, Verdict& verdict);
void check_alterations(const Evidence& evidence, Verdict& verdict);
void check_limits(const Evidence& evidence, Verdict& verdict);
void check_crashes(const Evidence& evidence, Verdict& verdict);
void check_backups(const Evidence& evidence, Verdict& verdict);
void check_tenures(const Evidence& evidence, Verdict& verdict);
void check_commits(const Evidence& evidence, Verdict& verdict);
void check_dead_letters_are_final(const Evidence& evidence, Verdict& verdict);
void check_windows(const Evidence& evidence, Verdict& verdict);
void check_alarms(const Evidence& evidence, Verdict& verdict);
void check_named_publishers(const Evidence& evidence, Verdict& verdict);
void check_removals(const Evidence& evidence, Verdict& verdict);
void check_pauses(const Evidence& evidence, Verdict& verdict);
void check_observations(const Evidence& evidence, Verdict& verdict);

/// Derives the effect of each commit, and rewrites its results and answers accordingly, so that the
/// other rules apply to them.
History with_commits_resolved(const History& recorded);
/// The highest number of times that clients can have caused the message to enter the queue.
std::size_t copies_sent(const Evidence& evidence, QueueId queue, MessageId message);
/// The highest number of the message's publishes that a queue of its route may store.
std::size_t publishes_stored(const Evidence& evidence, QueueId queue, const Message& message);
/// Whether the broker must move this dead letter or delayed message into the queue exactly once.
bool is_transferred_once(const Evidence& evidence, QueueId queue, const Message& message);
/// Whether no fault can have given the queue more copies of the message than copies_sent().
bool has_only_sent_copies(const Evidence& evidence, QueueId queue, const Message& message);
/// Whether the operator may have taken the message out of the queue, or cancelled it before.
bool was_taken_by_operator(const Evidence& evidence, QueueId queue, MessageId message);
/// The times at which the queue may have been paused.
std::vector<Span> paused_times(const Evidence& evidence, QueueId queue);

/// Whether a worker or the operator has taken the message from the queue, or from one behind it.
bool is_finished(const Evidence& evidence, QueueId queue, MessageId id);
/// The reason why a message may never have entered a queue of its route, or have left it uncounted.
Reason reason_for_loss(const Evidence& evidence, QueueId queue, MessageId id);
/// The reason why an auto-delete, exclusive or expiring queue may have ended with the message.
Reason lost_with_temporary_queue(const Evidence& evidence, QueueId queue, MessageId message);

/// Requires: the faults have ended, and the workers have emptied all queues.
inline Verdict check(const History& recorded) {
  const History history = with_commits_resolved(recorded);
  const Evidence evidence(history);
  Verdict verdict;
  check_law(evidence, verdict);
  check_removals(evidence, verdict);
  // The other rules do not know that a queue may be out of service, or fed by a shovel.
  if (history.is_operated) {
    check_accounts(evidence, verdict);
    check_answers(evidence, verdict);
    check_discards(evidence, verdict);
    check_flow_backups(evidence, verdict);
    return verdict;
  }
  for (const auto rule :
       {check_stops_and_restores, check_repetitions, check_order, check_service, check_alterations,
        check_limits, check_tenures, check_backups, check_commits, check_dead_letters_are_final,
        check_windows, check_alarms, check_named_publishers, check_pauses, check_observations})
    rule(evidence, verdict);
  check_crashes(evidence, verdict);
  return verdict;
}

}  // namespace warren::simulation::combined

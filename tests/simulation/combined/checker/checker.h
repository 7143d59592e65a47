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

void check_losses(const Evidence& evidence, Verdict& verdict);
void check_repetitions(const Evidence& evidence, Verdict& verdict);
void check_order(const Evidence& evidence, Verdict& verdict);
void check_service(const Evidence& evidence, Verdict& verdict);
void check_alterations(const Evidence& evidence, Verdict& verdict);
void check_limits(const Evidence& evidence, Verdict& verdict);
void check_backups(const Evidence& evidence, Verdict& verdict);
void check_tenures(const Evidence& evidence, Verdict& verdict);

/// The reason why an auto-delete, exclusive or expiring queue may have ended with the message.
Reason lost_with_temporary_queue(const Evidence& evidence, QueueId queue, MessageId message);

/// Requires: the faults have ended, and the workers have emptied all queues.
inline Verdict check(const History& history) {
  const Evidence evidence(history);
  Verdict verdict;
  for (const auto rule : {check_losses, check_repetitions, check_order, check_service,
                          check_alterations, check_limits, check_tenures, check_backups})
    rule(evidence, verdict);
  return verdict;
}

}  // namespace warren::simulation::combined

// In an operated run, neither the size of a commit nor a queue's debts hold a client up.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {

void check_answers(const Evidence& evidence, Verdict& verdict) {
  const History& history = evidence.history;
  // One sync for each result would take longer.
  constexpr Micros kLongestBulkCommit = 2 * kTransit;
  for (const Commit& commit : history.commits)
    if (commit.results.size() >= kBulkResults &&
        evidence.longest_calm({commit.sent_at, evidence.ended_at(commit)}) > kLongestBulkCommit)
      verdict.violations.emplace("commit-takes-few-syncs", evidence.describe(commit));
  for (const Declaration& declaration : history.declarations) {
    const Span wait{
        declaration.span.begin,
        std::min(declaration.span.end, history.connections[declaration.connection].open.end)};
    if (evidence.outage_during(declaration.queue, wait) == nullptr &&
        evidence.longest_calm(wait) > kLongestWait)
      verdict.violations.emplace(
          "declaration-succeeds",
          fmt::format("c{} waited for '{}' from {} to {}", declaration.connection,
                      history.queues[declaration.queue].name, time_text(wait.begin),
                      time_text(wait.end)));
  }
}

}  // namespace warren::simulation::combined

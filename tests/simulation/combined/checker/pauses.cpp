// A paused queue gives its consumers nothing.
#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {

std::vector<Span> paused_times(const Evidence& evidence, QueueId queue) {
  std::vector<Span> times;
  for (const Pause& pause : evidence.history.pauses)
    if (pause.queue == queue) times.push_back(pause.possible);
  return times;
}

void check_pauses(const Evidence& evidence, Verdict& verdict) {
  for (const Pause& pause : evidence.history.pauses) {
    const Span quiet{evidence.in_flight(pause.certain.begin).end, pause.certain.end};
    for (const Delivery* delivery : evidence.deliveries(pause.queue))
      if (quiet.contains({delivery->at, delivery->at}) &&
          evidence.history.connections[delivery->connection].consumes &&
          !evidence.may_be_absent(pause.queue, {pause.possible.begin, delivery->at}))
        verdict.violations.emplace("pause-is-kept",
                                   evidence.describe(pause.queue, delivery->message));
  }
}

}  // namespace warren::simulation::combined

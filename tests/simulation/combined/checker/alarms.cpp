// An alarm on one node blocks the publishers of all nodes.
#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {

void check_alarms(const Evidence& evidence, Verdict& verdict) {
  const History& history = evidence.history;
  for (const Fault& alarm : history.faults) {
    // Another fault may keep the news of the alarm from a node.
    if (alarm.kind != Fault::Kind::alarm || evidence.faults_during(alarm.span).size() > 1) continue;
    const Span blocked{alarm.span.begin + kTransit, alarm.span.end};
    for (MessageId id = 0; id < history.messages.size(); ++id)
      for (const Publish& publish : history.messages[id].publishes)
        if (blocked.contains({publish.sent_at, publish.confirmed_at}) &&
            !history.connections[publish.connection].has_link_credit)
          verdict.violations.emplace("alarm-blocks-publishers",
                                     evidence.describe(history.messages[id].queues.front(), id));
  }
}

}  // namespace warren::simulation::combined

// An alarm blocks the publishers within its scope, and a quota slows them.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

/// The messages that were sent and confirmed while the alarm must have applied to them.
std::vector<MessageId> passed_during(const History& history, const Fault& alarm) {
  const Span blocked{alarm.span.begin + kTransit, alarm.span.end - kTransit};
  std::vector<MessageId> passed;
  for (MessageId id = 0; id < history.messages.size(); ++id)
    for (const Publish& publish : history.messages[id].publishes) {
      const Connection& connection = history.connections[publish.connection];
      if (history.messages[id].wants_confirm &&
          blocked.contains({publish.sent_at, publish.confirmed_at}) &&
          !connection.has_link_credit &&
          (alarm.brake != Fault::Brake::memory_of_one_node ||
           alarm.nodes.contains(connection.node)) &&
          std::ranges::count(history.removals, id, &Removal::copy) == 0)
        passed.push_back(id);
    }
  return passed;
}

}  // namespace

void check_alarms(const Evidence& evidence, Verdict& verdict) {
  constexpr std::int64_t kBurst = 5;  // Each node may accept a message on credit.
  for (const Fault& alarm : evidence.history.faults) {
    // Another fault may keep the news of the alarm from a node. Empty queues store no bytes.
    if (alarm.kind != Fault::Kind::alarm || alarm.brake == Fault::Brake::stored_bytes ||
        evidence.faults_during(alarm.span).size() > 1)
      continue;
    const std::vector<MessageId> passed = passed_during(evidence.history, alarm);
    if (std::ssize(passed) <=
        (alarm.is_quota() ? kBurst + kPublishRate * alarm.span.length() / kSecond : 0))
      continue;
    const QueueId queue = evidence.history.messages[passed.back()].queues.front();
    verdict.violations.emplace(
        alarm.is_quota() ? "publish-rate-is-kept" : "alarm-blocks-publishers",
        fmt::format("{} messages have passed, such as:{}", passed.size(),
                    evidence.describe(queue, passed.back())));
  }
}

}  // namespace warren::simulation::combined

#include "node/broker/wait_reason.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "node/broker/broker.h"
#include "node/broker/quotas/quotas.h"

namespace warren::broker {

namespace {

std::string quota_text(const Client& client) {
  const std::string limits = client.broker().clients().quotas().rates().describe(
      {client.id(), client.user(), client.vhost_name()});
  return "over the quota " + (limits.empty() ? "of its publish rate" : limits);
}

std::string queue_behind_text(const Client& client, metadata::QueueUid uid) {
  const auto* queue = client.broker().catalogue().find_queue(uid);
  return fmt::format("{} has no leader, or its copies are behind",
                     queue == nullptr ? "a queue" : "queue '" + queue->name + "'");
}

std::string node_behind_text(const Client& client, std::uint64_t member) {
  const std::string node = client.broker().env().member_name(member);
  return fmt::format("{} is behind with the messages for its queues",
                     node.empty() ? "another node" : "node " + node);
}

/// Alarms and holds must not be shown after their end, and every busy publisher waits for turns.
bool is_reported_after_its_end(WaitReason reason) {
  return reason != WaitReason::none && reason != WaitReason::alarm &&
         reason != WaitReason::held_queue && reason != WaitReason::turn;
}

}  // namespace

/// A healthy node also lets a burst wait for a moment. Waits are therefore reported if they add up
/// to 100 ms and take more than a tenth of the time. A quota is always reported.
void RecentWait::record(PublisherWait next, Millis now) {
  constexpr Millis kWeightOfWaiting = 9;
  constexpr Millis kReportedPressure = 100 * kWeightOfWaiting;
  const PublisherWait ended = std::exchange(current_, next);
  const Millis elapsed = now - std::exchange(recorded_at_, now);
  if (!is_reported_after_its_end(ended.reason)) {
    pressure_ -= std::min(elapsed, pressure_);
    return;
  }
  pressure_ = std::min(pressure_ + elapsed * kWeightOfWaiting, kReportedPressure);
  if (pressure_ < kReportedPressure && ended.reason != WaitReason::rate_quota) return;
  reported_ = ended;
  reported_until_ = now + kRememberedMs;
}

std::string_view name_of(WaitReason reason) {
  static constexpr std::array<std::string_view, 10> kNames{
      "none",         "alarm",       "held_queue", "rate_quota", "in_flight",
      "queue_behind", "node_behind", "fair_share", "turn",       "body_memory"};
  return kNames.at(static_cast<std::size_t>(reason));
}

WaitReason wait_reason_of(const Client& client) {
  if (client.hold.waits != 0) return WaitReason::held_queue;
  const PublishGate gate = client.info().gate;
  if (gate == PublishGate::alarm) return WaitReason::alarm;
  return gate == PublishGate::flow && client.flow.waits_since != 0 ? client.flow.last_reason
                                                                   : WaitReason::none;
}

PublisherWait wait_with_subject(const Client& client, WaitReason reason) {
  if (reason == WaitReason::queue_behind) return {reason, client.flow.waits_for_queue};
  if (reason == WaitReason::node_behind) return {reason, client.flow.waits_for_member};
  return {reason};
}

PublisherWait reported_wait_of(const Client& client) {
  const WaitReason reason = wait_reason_of(client);
  const PublisherWait recent = client.flow.recent_wait.get(client.broker().steady_ms());
  // A wait for the next turn says less than the wait before it.
  const bool says_little = reason == WaitReason::none || reason == WaitReason::turn;
  if (says_little && recent.reason != WaitReason::none) return recent;
  return wait_with_subject(client, reason);
}

std::string wait_text(const Client& client, PublisherWait wait) {
  switch (wait.reason) {
    case WaitReason::none: break;
    case WaitReason::alarm: return client.broker().alarms().reason();
    case WaitReason::held_queue: return "a queue of its message is held";
    case WaitReason::rate_quota: return quota_text(client);
    case WaitReason::in_flight: return "the discs or the other nodes are behind";
    case WaitReason::queue_behind: return queue_behind_text(client, wait.subject);
    case WaitReason::node_behind: return node_behind_text(client, wait.subject);
    case WaitReason::fair_share: return "it has used its fair share of the discs and links";
    case WaitReason::turn: return "the node is busy with other publishers";
    case WaitReason::body_memory: return "its message waits for memory";
  }
  return {};
}

}  // namespace warren::broker

#include "node/broker/wait_reason.h"

#include <fmt/format.h>

#include <array>

#include "node/broker/broker.h"
#include "node/broker/quotas/quotas.h"

namespace warren::broker {

namespace {

std::string quota_text(const Client& client) {
  const std::string limits = client.broker().clients().quotas().rates().describe(
      {client.id(), client.user(), client.vhost_name()});
  return "over the quota " + (limits.empty() ? "of its publish rate" : limits);
}

std::string queue_behind_text(const Client& client) {
  const auto* queue = client.broker().catalogue().find_queue(client.flow.waits_for_queue);
  return fmt::format("{} has no leader, or its copies are behind",
                     queue == nullptr ? "a queue" : "queue '" + queue->name + "'");
}

std::string node_behind_text(const Client& client) {
  const std::string node = client.broker().env().member_name(client.flow.waits_for_member);
  return fmt::format("{} is behind with the messages for its queues",
                     node.empty() ? "another node" : "node " + node);
}

}  // namespace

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

std::string wait_text(const Client& client) {
  const WaitReason now = wait_reason_of(client);
  switch (now == WaitReason::none ? client.flow.last_reason : now) {
    case WaitReason::none: break;
    case WaitReason::alarm: return client.broker().alarms().reason();
    case WaitReason::held_queue: return "a queue of its message is held";
    case WaitReason::rate_quota: return quota_text(client);
    case WaitReason::in_flight: return "the discs or the other nodes are behind";
    case WaitReason::queue_behind: return queue_behind_text(client);
    case WaitReason::node_behind: return node_behind_text(client);
    case WaitReason::fair_share: return "it has used its fair share of the discs and links";
    case WaitReason::turn: return "the node is busy with other publishers";
    case WaitReason::body_memory: return "its message waits for memory";
  }
  return {};
}

}  // namespace warren::broker

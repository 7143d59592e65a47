#include "node/protocols/mqtt/state/shared_groups.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text.h"
#include "node/broker/broker.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/wire/mqtt/topic.h"

namespace warren::broker::mqtt_state {

bool has_members(Broker& broker, const std::string& vhost, std::string_view exchange,
                 std::string_view shared_filter, std::span<const std::string> own) {
  VhostRuntime* runtime = broker.vhost(vhost);
  if (runtime == nullptr) return false;
  const std::string key = mqtt::to_routing_key(
      cut_text(mqtt::shared_filter(shared_filter).value_or(""), kMaxNameBytes));
  std::vector<metadata::QueueUid> found;
  runtime->router.route(exchange, key, {}, {}, found, {}, routing::Hold::none,
                        routing::mqtt_members_topic(shared_filter));
  // The key also reaches the queues of AMQP clients.
  return std::ranges::any_of(found, [&](metadata::QueueUid uid) {
    const metadata::QueueDef* queue = broker.catalogue().find_queue(uid);
    return queue != nullptr && routing::is_mqtt_session_queue(*queue) &&
           std::ranges::find(own, queue->name) == own.end();
  });
}

void GroupSweeper::step() {
  constexpr int kGroupsPerStep = 32;
  const std::string prefix = std::string(routing::kMqttQueuePrefix) + "$share/";
  const auto& vhosts = broker_.catalogue().vhosts();
  for (int looked = 0; looked < kGroupsPerStep; ++looked) {
    const auto vhost = vhosts.lower_bound(vhost_);
    if (vhost == vhosts.end()) {
      vhost_.clear();
      queue_.clear();
      empty_before_ = std::exchange(empty_since_, {});
      return;
    }
    const auto next = vhost->second.queues.upper_bound(std::max(queue_, prefix));
    if (next == vhost->second.queues.end() || !next->first.starts_with(prefix)) {
      vhost_ = vhost->first + '\0';
      queue_.clear();
      continue;
    }
    vhost_ = vhost->first;
    queue_ = next->first;
    visit(next->second);
  }
}

void GroupSweeper::visit(const metadata::QueueDef& queue) {
  // An import of definitions may bind the group's queue before those of its members.
  constexpr Millis kEmptyForMs = 3'000;
  bool is_group = false;
  for (const auto& bound : broker_.catalogue().bindings_to(queue.vhost, queue.name, true)) {
    const FieldValue* named = bound.arguments.find(kSharedFilterArgument);
    const auto filter = named == nullptr ? std::nullopt : named->as_string();
    if (filter && has_members(broker_, queue.vhost, bound.source, *filter)) return;
    is_group = is_group || filter.has_value();
  }
  if (!is_group) return;
  const auto before = empty_before_.find(queue.uid);
  const Millis since = before == empty_before_.end() ? broker_.steady_ms() : before->second;
  if (broker_.steady_ms() - since < kEmptyForMs)
    empty_since_.emplace(queue.uid, since);
  else if (const auto endpoint = broker_.endpoint(queue.vhost, queue.name))
    broker_.delete_queue(endpoint, DeleteIf{.unused = true}, [](const QueueDeletion&) {});
}

}  // namespace warren::broker::mqtt_state

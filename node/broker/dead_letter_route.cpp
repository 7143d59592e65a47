#include "node/broker/dead_letter_route.h"

#include <algorithm>
#include <utility>

#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"
#include "node/broker/dead_letter.h"
#include "node/broker/delivery_headers.h"
#include "node/broker/routing/holding.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/message/conversion.h"
#include "node/message/copy_record.h"
#include "node/message/properties.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {

namespace {

using DueTargets = std::vector<std::shared_ptr<QueueEndpoint>>;
using AwaitedStops = std::span<const TargetLines::Stop>;

/// Returns no queue unless all of them still exist.
DueTargets queues_of_intact_route(const Broker& broker, AwaitedStops awaited) {
  DueTargets targets;
  targets.reserve(awaited.size());
  for (const TargetLines::Stop& stop : awaited) {
    auto queue = broker.queues().endpoint(stop.queue_uid);
    if (!queue || metadata::is_remainder(queue->def())) return {};
    targets.push_back(std::move(queue));
  }
  return targets;
}

void keep_each_once(std::vector<metadata::QueueUid>& uids) {
  std::ranges::sort(uids);
  uids.erase(std::unique(uids.begin(), uids.end()), uids.end());
}

/// A message keeps the queues that it waits for, even if the bindings lead elsewhere by now.
void add_awaited_queues(AwaitedStops awaited, std::vector<metadata::QueueUid>& uids) {
  if (awaited.empty()) return;
  for (const TargetLines::Stop& stop : awaited) uids.push_back(stop.queue_uid);
  keep_each_once(uids);
}

}  // namespace

Departure route_dead_letter(Broker& broker, const metadata::QueueDef& def, MessageView message,
                            DeathReason reason, bool tell,
                            std::span<const metadata::QueueUid> awaited) {
  Departure out;
  VhostRuntime* vhost = broker.vhost(def.vhost);
  auto source = broker.queues().queue(def.uid);
  if (vhost == nullptr || !source) return out;
  const QueueSettings& settings = source->settings();
  if (!settings.dead_letter_exchange) return out;
  const bool has_exchange = vhost->router.has_exchange(*settings.dead_letter_exchange);
  if (!has_exchange && awaited.empty()) return out;
  DyingMessage dying;
  dying.message = message;
  dying.queue = metadata::declared_name(def);
  dying.reason = reason;
  dying.continues_foreign_deaths = def.level == metadata::CompatLevel::v3_10;
  dying.now_seconds = static_cast<std::uint64_t>(broker.wall_ms()) / 1000;
  dying.exchange = *settings.dead_letter_exchange;
  if (settings.dead_letter_routing_key) dying.routing_key = *settings.dead_letter_routing_key;
  const auto made = make_dead_letter(dying);
  if (!made) return out;
  const DeadLetter& dead = *made;
  const std::vector<std::string_view> extra(dead.extra_keys.begin(), dead.extra_keys.end());
  std::vector<metadata::QueueUid> uids;
  const RoutingProperties routed(dead.properties, dead.headers(), native_of(message));
  const RoutedParts parts{dead.exchange,  dead.routing_key,
                          extra,          routed.headers(),
                          routed.props(), routing::mqtt_topic_of(message, dead.routing_key)};
  if (has_exchange)
    vhost->router.route(parts.exchange, parts.routing_key, extra, parts.headers, uids,
                        parts.properties, routing::Hold::all, parts.topic);
  if (!awaited.empty()) {
    uids.insert(uids.end(), awaited.begin(), awaited.end());
    keep_each_once(uids);
  }
  auto targets = broker.queue_deleter().vacancies().targets_of(def.vhost, parts, uids);
  if (targets.empty() && tell && has_exchange)
    broker.totals.unroutable.note(def.vhost, vhost->exchange_counts(dead.exchange),
                                  {dead.routing_key, {}, {}, def.name, false, broker.wall_ms()});
  const bool may_cycle = !dead.is_first_death || std::ranges::find(uids, def.uid) != uids.end();
  const QueueNames cycle = may_cycle ? queues_of_cycle(dead.properties) : QueueNames();
  for (auto& target : targets) {
    // A dead-letter cycle without a rejection by a client would never end, so the message is
    // dropped.
    if (!target->def().delays && cycle.contains(target->def().name)) {
      if (tell)
        broker.log().warning(
            LogArea::queue,
            "message dropped: dead-lettering returned it to queue '{}' in vhost '{}' "
            "without a rejection by "
            "a consumer",
            target->def().name, def.vhost);
      continue;
    }
    out.targets.push_back(std::move(target));
  }
  if (out.targets.empty()) return out;
  out.block = copy_record(message, {.exchange = dead.exchange,
                                    .routing_key = dead.routing_key,
                                    .props = dead.properties,
                                    .timestamp_ms = static_cast<std::uint64_t>(broker.wall_ms()),
                                    .expiration_ms = kNoExpiration,
                                    .set_flags = kHasHeaders | kDeadLettered,
                                    .clear_flags = kAllCopies,
                                    .defers_large_body = true});
  return out;
}

bool honours_delay(const metadata::QueueDef& delay, const metadata::Catalogue& catalogue) {
  if (delay.arguments.empty()) return true;
  const auto* exchange = catalogue.find_exchange(delay.vhost, delay.name);
  return exchange == nullptr || routing::holding_of(*exchange).delays;
}

std::string due_properties(const Broker& broker, const metadata::QueueDef& delay,
                           const MessageView& message) {
  return honours_delay(delay, broker.catalogue())
             ? after_delay(message.props())
             : without_bcc(message.props()).value_or(std::string(message.props()));
}

DueTargets due_targets(Broker& broker, const metadata::QueueDef& delay, Position position,
                       const MessageView& message, std::string_view props) {
  const auto source = broker.queues().queue(delay.uid);
  const TargetLines* const lines = source ? target_lines_of(*source) : nullptr;
  const AwaitedStops awaited = lines != nullptr ? lines->awaited_by(position) : AwaitedStops();
  if (DueTargets fixed = queues_of_intact_route(broker, awaited); !fixed.empty()) return fixed;

  VhostRuntime* vhost = broker.vhost(delay.vhost);
  amqp::PropertiesScan scan, sent;
  if (vhost == nullptr || !amqp::scan_properties(message.props(), scan) ||
      !amqp::scan_properties(props, sent))
    return {};
  std::vector<std::string_view> extra;
  if (scan.has_extra_keys && !collect_extra_keys(scan.headers, extra)) extra.clear();
  std::vector<metadata::QueueUid> uids;
  const RoutingProperties routed(props, sent.headers, native_of(message));
  const RoutedParts parts{delay.name,     message.routing_key(),
                          extra,          routed.headers(),
                          routed.props(), routing::mqtt_topic_of(message, message.routing_key())};
  vhost->router.route(parts.exchange, parts.routing_key, extra, parts.headers, uids,
                      parts.properties, routing::Hold::behind, parts.topic);
  add_awaited_queues(awaited, uids);
  return broker.queue_deleter().vacancies().targets_of(delay.vhost, parts, uids);
}

}  // namespace warren::broker

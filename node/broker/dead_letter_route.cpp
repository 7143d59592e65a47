#include "node/broker/dead_letter_route.h"

#include <algorithm>

#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"
#include "node/broker/dead_letter.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/message/conversion.h"
#include "node/message/copy_record.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {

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
  for (const auto uid : awaited)
    if (std::ranges::count(uids, uid) == 0) uids.push_back(uid);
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

}  // namespace warren::broker

// How a MessageWriter finds the queues of a message.

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/bound.h"
#include "base/error_cause.h"
#include "node/broker/dead_letter.h"
#include "node/broker/publish_holds.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/clients/message_writer.h"
#include "node/message/conversion.h"
#include "node/queues/atomic_commit.h"

namespace warren::broker {

namespace {

/// A step of matching counts as this many bytes in the budget of a turn.
constexpr std::size_t kRouteStepBytes = 32;
/// The steps for all keys of one message with CC or BCC. They take a few milliseconds.
constexpr std::size_t kExtraKeyStepsMax = 1'000'000;

/// Every key is matched against the bindings anew, so the keys multiply the work of a message.
Result<void> check_extra_keys(Caller& caller, std::string_view exchange, std::string_view key,
                              std::span<const std::string_view> extra, std::string_view headers) {
  std::size_t bytes = 0;
  for (const std::string_view each : extra) bytes += each.size() + 1;
  if (bytes <= kMaxNameBytes) return {};  // They cost no more than one long key.
  routing::RouteCost cost{.steps_max = kExtraKeyStepsMax};
  std::vector<metadata::QueueUid> uids;
  caller.vhost().router.route(exchange, key, extra, headers, uids, {}, routing::Hold::none, {},
                              &cost);
  caller.broker().flow().count_bytes(cost.steps * kRouteStepBytes);
  if (!cost.exceeded()) return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("the {} routing keys in CC and BCC need more than {} steps to be "
                                "matched against the bindings",
                                extra.size(), kExtraKeyStepsMax));
}

/// Such a node has every binding that has been answered anywhere.
bool has_lease_from_peers(Broker& broker) {
  return broker.catalogue().members().size() > 1 && !broker.env().lacks_majority() &&
         broker.env().freshness().is_current;
}

}  // namespace

Result<void> MessageWriter::resolve(std::string_view exchange, std::string_view key,
                                    std::string_view topic) {
  route_ = cached_.route = nullptr;
  if (key.size() > kMaxNameBytes || exchange.size() > kMaxNameBytes) [[unlikely]]
    return make_error(
        Errc::invalid_argument,
        fmt::format("the {} is longer than {} bytes",
                    key.size() > kMaxNameBytes ? "routing key" : "exchange's name", kMaxNameBytes));
  caller_.note_publisher();
  exchange_.assign(exchange);
  key_.assign(key);
  topic_.assign(topic);
  // A writer that routes by topics has no key with U+0000, so the two cannot be confused.
  const bool by_key = topic.empty() || topic == routing::kMqttTopicOfKey;
  const std::string marked_topic = by_key ? std::string() : '\0' + topic_;
  const std::string_view cached_as = by_key ? key : marked_topic;
  const Route* found = routes_.find(routed_at_, exchange, cached_as);
  if (found == nullptr) {
    if (!exchange.empty() || !key.starts_with(kReplyToPrefix))
      if (auto allowed = may_publish(caller_.broker(), caller_.asker(), caller_.vhost_name(),
                                     exchange, {&key, 1});
          !allowed)
        return allowed;
    make_room_for_routes();
    if (topic.size() > kMaxNameBytes || caller_.vhost().router.depends_on_headers(exchange)) {
      route_ = &(own_route_ = Route{});  // computed when the properties arrive
      return {};
    }
    found = &routes_.put(routed_at_, exchange, cached_as, make_route(exchange, key, {}, {}, {}));
  }
  cached_ = {found, routed_at_};
  route_ = found;
  return {};
}

/// For exchanges that route by headers, and for messages with CC or BCC.
Result<void> MessageWriter::route_by_properties(std::string_view props) {
  const amqp::PropertiesScan& scan = checked_.scan();
  std::vector<std::string_view> extra;
  if (scan.has_extra_keys) {
    if (auto keys = collect_extra_keys(scan.headers, extra); !keys)
      return make_error(Errc::invalid_argument, keys.error().text);
    if (auto allowed =
            may_publish(caller_.broker(), caller_.asker(), caller_.vhost_name(), exchange_, extra);
        !allowed)
      return allowed;
  }
  make_room_for_routes();
  std::optional<NativeSection> native;
  if (open_.native_room != 0) native = NativeSection{open_.native_format, open_.native};
  const RoutingProperties routed(props, scan.headers, native);
  if (auto cheap = check_extra_keys(caller_, exchange_, key_, extra, routed.headers()); !cheap)
    return cheap;
  own_route_ = make_route(exchange_, key_, extra, routed.headers(), routed.props());
  route_ = &own_route_;
  routed_at_ = caller_.broker().route_version(caller_.vhost());
  return check_holds();
}

metadata::QueueUid MessageWriter::find_held() const {
  const PublishHolds& holds = caller_.broker().alarms().holds();
  if (route_->free_at == holds.version()) return 0;
  for (const Target* t : route_->targets)
    if (holds.hold_of(t->queue->def())) return t->queue->def().uid;
  route_->free_at = holds.version();
  return 0;
}

void MessageWriter::make_room_for_routes() {
  static constexpr Bound<std::size_t> kTargetsMost{"remembered targets", 4096, 1};
  if (targets_.size() <= kTargetsMost) return;
  if (batch_) flush_batch();
  cached_ = {};
  routes_.clear();
  targets_.clear();
}

bool MessageWriter::waits_for_bindings() {
  const BrokerEnv& env = caller_.broker().env();
  const metadata::Freshness freshness = env.freshness();
  // The default exchange has no bindings, so a node that is cut off goes on serving the queues that
  // it reaches. Any other node may reach a queue's nodes, but know only a deleted queue of the
  // name.
  const bool doubts = !freshness.is_current && route_->reply_token.empty() &&
                      !(exchange_.empty() && env.lacks_majority());
  if (!doubts || !freshness.is_worth_waiting) [[likely]] {
    checks_.doubts_bindings = doubts;
    const auto since = std::exchange(outage_.awaits_bindings_since, std::nullopt);
    if (since && env.steady_ms() - *since >= OrderGuard::kLateMs && caller_.connection() != nullptr)
      caller_.connection()->note_long_wait();
    return false;
  }
  if (!outage_.awaits_bindings_since) outage_.awaits_bindings_since = env.steady_ms();
  route_ = nullptr;
  return true;
}

/// Whether a confirm of the current message would promise that every bound queue keeps it. The
/// confirm of a returned message promises nothing.
bool MessageWriter::needs_current_bindings(const Route& route) const {
  if (route.targets.empty()) return unroutable_ == IfUnroutable::drop;
  return (checked_.flags() & kPersistent) != 0 ||
         std::ranges::any_of(route.targets,
                             [](const Target* t) { return t->queue->def().outlasts_clients(); });
}

bool MessageWriter::is_route_in_doubt() const {
  return (route_->unsure && unroutable_ == IfUnroutable::drop) ||
         (checks_.doubts_bindings && (route_->unreachable || needs_current_bindings(*route_)));
}

Result<void> MessageWriter::check_confirmable(std::string_view props) {
  if (!checked_.holds(props) && !checked_.check(caller_, props)) return {};
  if ((route_ == &own_route_ || checked_.scan().has_extra_keys) && !route_by_properties(props))
    return {};
  if (is_route_in_doubt())
    return make_error(Errc::unavailable,
                      "this node may lack the latest bindings, and cannot ask the cluster");
  if (route_->unreachable)
    return make_error(Errc::unavailable, "a queue of the message is unavailable",
                      Cause::queue_unreachable);
  return {};
}

/// A batch waits or is refused as a whole, so the two kinds of messages never share one.
void MessageWriter::switch_unconfirmed() {
  flush();
  outage_.is_unconfirmed = !outage_.is_unconfirmed;
  if (!std::exchange(outage_.has_routes, false)) return;
  route_ = cached_.route = nullptr;
  routes_.clear();
}

/// A queue or binding may just have been created through another node. This node catches up at most
/// ten times a second per route, so that a client whose messages are unroutable does not pay for a
/// catch-up with each message.
bool MessageWriter::look_for_targets(const Attempt& attempt) {
  const Route& route = *route_;
  if (!route.reply_token.empty() || route.unreachable || &route == &own_route_) return false;
  constexpr Millis kEvery = 100;
  const Millis now = caller_.broker().steady_ms();
  if (!attempt.caught_up && route.empty_at != 0 && now - route.empty_at < kEvery) return false;
  // A lease does not cover a new queue, whose repeated or passive declaration is answered at once.
  if (caller_.may_catch_up(attempt) &&
      (exchange_.empty() || !has_lease_from_peers(caller_.broker()))) {
    route_ = nullptr;
    return true;
  }
  route.empty_at = std::max<Millis>(now, 1);
  route.unsure = attempt.in_vain;
  return false;
}

MessageWriter::Route MessageWriter::make_route(std::string_view exchange, std::string_view key,
                                               std::span<const std::string_view> extra,
                                               std::string_view headers, RoutedProperties props) {
  Route route;
  if (exchange.empty() && key.starts_with(kReplyToPrefix)) {
    route.reply_token = key;
    return route;
  }
  route.counts = caller_.vhost().exchange_counts(exchange);
  std::vector<metadata::QueueUid> uids;
  routing::RouteCost cost;
  const auto routed = caller_.vhost().router.route(exchange, key, extra, headers, uids, props,
                                                   routing::Hold::all, topic_, &cost);
  // The copies for the queues that were found have a budget of their own.
  if (cost.steps > uids.size())
    caller_.broker().flow().count_bytes((cost.steps - uids.size()) * kRouteStepBytes);
  // A message for a delayed exchange is returned if it would be unroutable at this moment.
  if (std::vector<metadata::QueueUid> now;
      unroutable_ == IfUnroutable::give_back && routed == routing::Routed::held) {
    caller_.vhost().router.route(exchange, key, extra, headers, now, props, routing::Hold::none);
    if (now.empty()) uids.clear();
  }
  for (const auto uid : uids)
    if (Target* t = targets_.find_or_add(caller_.broker().queues(), uid)) {
      const bool is_available = t->queue->takes_publishes();
      outage_.has_routes = outage_.has_routes || !is_available;
      if (is_available || outage_.is_unconfirmed) {
        route.held = t->queue->def().delays && (route.targets.empty() || route.held);
        route.is_partly_held |= t->queue->def().delays;
        route.targets.push_back(t);
      } else {
        route.unreachable = true;
        route.skipped.push_back(uid);
      }
    }
  return route;
}

/// Removes the queues that were deleted while the message was arriving, so that the message does
/// not count as accepted by them.
void MessageWriter::leave_out_deleted() {
  Route left = *route_;
  left.targets.clear();
  for (Target* t : route_->targets)
    if (const auto uid = t->queue->def().uid;
        caller_.broker().queues().endpoint(uid) &&
        caller_.broker().queue_deleter().state(uid) == QueueDeleter::State::open)
      left.targets.push_back(t);
  route_ = &(own_route_ = std::move(left));
}

/// Returns the originally routed queues that still exist. The default exchange routes by name, so
/// its queue may have been declared since.
bool MessageWriter::has_only_replicated_targets() const {
  return std::ranges::all_of(route_->targets, [this](const Target* target) {
    return AtomicCommit::can_receive(caller_.broker().queues(), target->queue->def());
  });
}

bool MessageWriter::find_targets(const KeptPublish& kept,
                                 std::vector<metadata::QueueUid>& targets) {
  const Route route = route_of(kept);
  targets.clear();
  for (const Target* target : route.targets) targets.push_back(target->queue->def().uid);
  // As in hand_to_nobody(), the cluster may have a queue for a message that would be dropped.
  const bool is_dropped =
      targets.empty() && route.reply_token.empty() && kept.unroutable == IfUnroutable::drop;
  return !route.unreachable &&
         !(is_dropped && (route.unsure || caller_.broker().env().lacks_majority()));
}

/// A stored message keeps the queues that its commit has found.
MessageWriter::Route MessageWriter::route_of(const KeptPublish& kept, bool is_stored) {
  const MessageView message(kept.block->data());
  if (message.exchange().empty() && kept.reply_token.empty() && !is_stored) {
    const std::vector<std::string_view> extra(kept.extra_keys.begin(), kept.extra_keys.end());
    Route route = make_route({}, message.routing_key(), extra, {}, {});
    route.unsure = kept.unreachable || kept.is_in_doubt;
    return route;
  }
  Route route;
  route.unreachable = kept.is_in_doubt;
  route.reply_token = kept.reply_token;
  if (kept.reply_token.empty() &&
      caller_.broker().catalogue().find_exchange(caller_.vhost_name(), message.exchange()))
    route.counts = caller_.vhost().exchange_counts(message.exchange());
  for (const auto uid : kept.queues) {
    if (!caller_.broker().queues().endpoint(uid)) {
      // The outage itself may have ended the queue.
      route.unreachable = route.unreachable || kept.unreachable;
      continue;
    }
    Target* t = targets_.find_or_add(caller_.broker().queues(), uid);
    if (t->queue->takes_publishes())
      route.targets.push_back(t);
    else
      route.unreachable = true;
  }
  return route;
}

}  // namespace warren::broker

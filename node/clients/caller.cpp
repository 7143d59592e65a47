#include "node/clients/caller.h"

#include <fmt/format.h>

#include <utility>

#include "base/error_cause.h"
#include "base/feature_list.h"
#include "node/broker/attribution.h"
#include "node/broker/memory/object_costs.h"
#include "node/broker/publish_holds.h"
#include "node/broker/quotas/quotas.h"
#include "node/broker/turn/fan_outs.h"

namespace warren::broker {

Caller::Caller(ClientSession& session, std::uint16_t channel)
    : broker_(session.broker()),
      vhost_(session.entered_vhost()),
      who_(session.who()),
      protocol_(broker_.totals.protocols[session.protocol().label]),
      connection_(&session),
      number_(channel) {
  // As in RabbitMQ, a new channel sees the permissions that the backend has now.
  if (who_.remote) who_.remote->forget_answers();
}

Caller::Caller(Broker& broker, VhostRuntime& vhost, const access::Identity& who, const Actor& actor)
    : broker_(broker),
      vhost_(vhost.shared_from_this()),
      who_(who),
      protocol_(broker.totals.protocols["amqp091"]),  // as in RabbitMQ, whose API uses a channel
      actor_(&actor) {}

Caller::~Caller() {
  // A caller without a connection has neither, and may outlive the broker.
  if (publishes_) --protocol_.publishers;
  if (consumers_ != 0) note_consumers(0);
}

void Caller::charge_rate(std::uint64_t messages, std::uint64_t bytes) const {
  const std::uint64_t id = connection_ == nullptr ? 0 : connection_->id();
  broker_.clients().quotas().charge({id, who_.name, vhost_->name}, messages, bytes);
}

void Caller::note_publisher() {
  if (connection_ != nullptr && !std::exchange(publishes_, true)) ++protocol_.publishers;
}

void Caller::note_consumers(std::size_t count) {
  if (connection_ != nullptr) {
    count_objects(*connection_, kConsumerCost * (static_cast<std::int64_t>(count) - consumers_));
    connection_->debts.count_consuming_channels(int{count != 0} - int{consumers_ != 0});
  }
  protocol_.consumers += count;
  protocol_.consumers -= std::exchange(consumers_, static_cast<std::uint32_t>(count));
}

Asker Caller::asker() const {
  if (connection_ == nullptr) return {who_};
  return {who_, connection_->id(), connection_->client_id(), connection_->peer().name.empty()};
}

Actor Caller::actor(std::function<bool()> has_given_up) const {
  Actor actor = connection_ == nullptr ? *actor_ : actor_of(*connection_);
  Requester client([this, alive = alive(), has_given_up = std::move(has_given_up)] {
    if (alive.expired() || (has_given_up && has_given_up())) return false;
    return connection_ != nullptr || !actor_->requester.has_gone();
  });
  actor.requester =
      Requester([client = std::move(client), &broker = broker_, since = broker_.steady_ms()] {
        return !has_gone_after_delay(client, broker.steady_ms() - since);
      });
  return actor;
}

TracedClient Caller::traced() const {
  if (connection_ == nullptr) return {actor_->via, who_.name, 0};
  return {connection_->name(), who_.name, number_};
}

void Caller::catch_up(Attempt attempt, Retry again) const {
  if (std::exchange(attempt.awaits_lease, false))
    return broker_.env().await_freshness([attempt, alive = alive(), again = std::move(again)] {
      if (!alive.expired()) again(attempt);
    });
  broker_.env().catch_up([attempt, alive = alive(), again = std::move(again)](bool sure) mutable {
    attempt.caught_up = true;
    attempt.in_vain = !sure;
    if (!alive.expired()) again(attempt);
  });
}

bool Caller::may_retry(const Error& error, const Attempt& attempt) const {
  if (is_held(error)) return connection_ != nullptr;
  // A call that needs more answers than the login can cache would be retried forever.
  if (access::is_pending(error))
    return who_.remote && attempt.answers < static_cast<int>(access::RemoteLogin::kAnswersMax);
  if ((error.code == Errc::not_found && may_catch_up(attempt)) ||
      outage_wait.admits(error, attempt))
    return true;
  if (is_outage(error) && !attempt.is_optional) is_interrupted = true;
  return false;
}

void Caller::retry(const Error& error, Attempt attempt, Retry again) const {
  if (is_held(error)) return wait_for_hold(*this, std::exchange(held_by_, 0), std::move(again));
  if (error.code == Errc::not_found && may_catch_up(attempt))
    return catch_up(attempt, std::move(again));
  if (!access::is_pending(error)) return outage_wait.repeat_later(error, attempt, std::move(again));
  ++attempt.answers;
  who_.remote->when_answered([attempt, alive = alive(), again = std::move(again)] {
    if (!alive.expired()) again(attempt);
  });
}

Error Caller::held_error(metadata::QueueUid queue) {
  held_by_ = queue;
  return make_error(Errc::exhausted, broker_.alarms().holds().reason(queue));
}

Error final_error(const Caller& caller, const Error& error, const Attempt& attempt) {
  const FaultContext context{caller.asker().is_application, attempt.in_vain};
  if (response_to(error, context) == FaultResponse::close_channel) return error;
  if (error.code != Errc::not_found) return make_error(Errc::unavailable, error.text, error.cause);
  return make_error(Errc::unavailable,
                    "no_majority: this node cannot ask the cluster, and knows " + error.text);
}

bool has_fair_delivery_limit(const Caller& caller) {
  return caller.broker().catalogue().has_flag(Feature::fair_delivery_limit);
}

bool is_end_excused(const Caller& caller) {
  const ClientSession* const client = caller.connection();
  const bool is_excused =
      caller.is_interrupted ||
      (client != nullptr && (client->is_interrupted() || client->is_forwarder()));
  return is_excused && has_fair_delivery_limit(caller);
}

Error abandoned_error() {
  return make_error(Errc::cancelled, "the request was delayed, and its caller has gone");
}

void wait_for_hold(const Caller& caller, metadata::QueueUid queue, Caller::Retry again) {
  caller.broker().alarms().holds().wait(*caller.connection(), queue, caller.alive(),
                                        [again = std::move(again)] { again({}); });
}

Result<void> Caller::may_read(std::string_view queue) const {
  return broker_.access().require(who_, vhost_name(), access::Permission::read,
                                  access::ResourceKind::queue, queue);
}

Result<std::shared_ptr<QueueEndpoint>> Caller::find_queue(std::string_view name) const {
  auto queue = broker_.endpoint(vhost_name(), name);
  if (queue) broker_.flow().fan_outs().complete(queue->def().uid);
  if (!queue) return make_error(Errc::not_found, "no " + where("queue", name));
  if (auto own = may_use_queue(broker_, asker(), queue->def()); !own) return own.error();
  if (!queue->reachable() && !may_await_leader(asker(), queue->def()))
    return error_of(QueueError::home_down, queue->def());
  return queue;
}

Result<std::shared_ptr<QueueEndpoint>> Caller::readable_queue(std::string_view name) const {
  if (auto allowed = may_read(name); !allowed) return allowed.error();
  return find_queue(name);
}

Error Caller::error_of(QueueError refused, const metadata::QueueDef& def) const {
  const std::string queue = where("queue", def.name);
  switch (refused) {
    case QueueError::exclusive_use:
      return make_error(Errc::permission_denied, queue + " in exclusive use");
    case QueueError::consumer_silent:
      return make_error(asker().is_application ? Errc::unavailable : Errc::permission_denied,
                        queue + " in exclusive use through a node that does not answer");
    case QueueError::no_memory:
      return make_error(Errc::exhausted,
                        "the node that leads " + queue + " has no memory for another consumer",
                        Cause::no_memory);
    case QueueError::home_down: return unreachable_error(broker_, asker(), def);
    case QueueError::expired: return abandoned_error();
    case QueueError::in_use: return make_error(Errc::conflict, queue + " in use");
    case QueueError::not_empty: return make_error(Errc::conflict, queue + " not empty");
    default: return make_error(Errc::not_found, "no " + queue);
  }
}

std::string Caller::where(std::string_view kind, std::string_view name) const {
  return fmt::format("{} '{}' in vhost '{}'", kind, name, vhost_name());
}

}  // namespace warren::broker

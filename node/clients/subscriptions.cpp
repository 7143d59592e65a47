#include "node/clients/subscriptions.h"

#include <fmt/format.h>

#include <utility>

#include "node/broker/memory/client_rooms.h"
#include "node/broker/memory/object_costs.h"
#include "node/broker/oversight/auto_delete.h"
#include "node/broker/policies/consumer_arguments.h"
#include "node/broker/policies/group_conflicts.h"
#include "node/broker/turn/fan_outs.h"
#include "node/clients/abandoned_consumers.h"
#include "node/queues/stream/stream_start.h"

namespace warren::broker {

std::uint64_t Subscription::room() const {
  if (timed_out_ != 0 || *is_abandoned_) return 0;
  return shares_limits() ? std::min(credit, owner_->shared_room()) : credit;
}

bool Subscription::can_take() const {
  if (*is_abandoned_) return false;
  ClientSession& connection = *owner_->caller_.connection();
  if (connection.output_open() && !owner_->pauses_.by_protocol && !owner_->is_settling() &&
      owner_->pauses_.rechecks == 0 && !awaits_memory_ && room() != 0 &&
      (no_ack_ || owner_->has_unacked_room()))
    return true;
  starved_ = true;
  connection.starve();
  return false;
}

bool Subscription::has_memory_for(std::size_t bytes, const Block* block) {
  if (*is_abandoned_) return false;
  if (owner_->caller_.connection()->has_memory_for(bytes, block)) return true;
  starved_ = awaits_memory_ = true;
  return false;
}

void Subscription::cancelled() {
  if (*is_abandoned_) return;
  // The queue that cancels must not be called.
  if (Broker& broker = owner_->caller_.broker(); queue_->def().auto_delete)
    broker.work().add([&broker, uid = queue_->def().uid] {
      if (const auto queue = broker.queues().endpoint(uid); queue && queue->reachable())
        report_broker_cancel(broker, *queue, kNodeHolder);
      return false;
    });
  owner_->end_by_server(*this);
}

Subscriptions::Subscriptions(Caller& caller, bool fails_at_every_level)
    : caller_(caller),
      unacked_room_(caller.broker().memory().account(MemoryUse::unacknowledged)),
      prefetch_(caller.broker().options().default_prefetch),
      get_holder_(caller.broker().next_holder()),
      fails_at_every_level_(fails_at_every_level) {
  if (ClientSession* connection = caller.connection()) connection->debts.add_holdings(*this);
}

void Subscriptions::release() {
  long_settlement_.finish();
  AbandonedConsumers::release(*this);
  for (auto& [uid, got] : got_from_) {
    if (is_end_excused(caller_)) got.queue->note_interruption(get_holder_);
    got.queue->release(get_holder_);
  }
  unacked_.clear();
  calls_.waiting_get = nullptr;
  timed_out_ = settled_inside_ = kept_count_ = 0;
}

bool Subscriptions::has_many_consumers() const {
  if (consumers_.empty() && retired_.empty()) return false;
  return retired_.size() > kFewConsumers ||
         caller_.connection()->memory.objects.bytes() > kFewConsumers * kConsumerCost;
}

bool Subscriptions::may_end_queues() const {
  const auto may_end = [](const auto& consumer) { return consumer->queue_->def().auto_delete; };
  return std::ranges::any_of(retired_, may_end) ||
         std::ranges::any_of(consumers_, [&](const auto& entry) { return may_end(entry.second); });
}

void Subscriptions::describe(ChannelInfo& info) const {
  info.subscriptions = this;
  info.consumers = consumers_.size();
  const std::size_t open = unacked_.size() - settled_inside_ - kept_count_;
  info.unacked = open - std::min(open, timed_out_);
  info.acks_uncommitted = kept_count_;
  info.prefetch = prefetch_;
  info.global_prefetch = shared_prefetch_;
  const Millis skipped = caller_.broker().steady_ms() - caller_.broker().env().running_ms();
  info.unacked_since = unacked_.empty() ? 0 : unacked_.front().since + skipped;
}

std::vector<metadata::QueueUid> Subscriptions::consumed_queues() const {
  std::vector<metadata::QueueUid> uids;
  uids.reserve(consumers_.size());
  for (const auto& [tag, consumer] : consumers_) uids.push_back(consumer->queue().def().uid);
  return uids;
}

// ---- prefetch -----------------------------------------------------------------------------------

void Subscriptions::set_prefetch(std::uint32_t count) {
  prefetch_ = count;
  if (std::exchange(shared_prefetch_, 0) != 0) resume_consumers();
}

void Subscriptions::set_shared_prefetch(std::uint32_t count) {
  if (shared_prefetch_ == 0 && count != 0) {
    // Deliveries that are already unacknowledged count against the new limit.
    shared_unacked_ = 0;
    for (Unacked& u : unacked_)
      if (u.queue != nullptr && !u.timed_out && u.holder != get_holder_ &&
          u.queue->def().type == metadata::QueueType::classic) {
        u.counted = true;
        ++shared_unacked_;
      }
    shared_prefetch_ = count;
    for (auto& [tag, consumer] : consumers_) {
      consumer->shared_limit_ = !consumer->no_ack_ && consumer->shares_limits();
      // A library that recovers a channel sets the prefetch before it consumes.
      const auto& entry = consumer->census_entry_;
      if (!entry || !entry->habit().has_global_prefetch) count_in_census(*consumer);
    }
  }
  shared_prefetch_ = count;
  resume_consumers();
}

void Subscriptions::hold_back(bool hold) {
  if (std::exchange(pauses_.by_protocol, hold) && !hold) resume_consumers();
}

void Subscriptions::resume(Subscription& consumer) {
  consumer.starved_ = consumer.awaits_memory_ = false;
  consumer.queue_->resume(consumer.holder_);
}

/// The consumers are resumed in rotating order, because the first one uses up whatever a shared
/// prefetch limit allows.
void Subscriptions::resume_consumers() {
  const auto resumed = [this](Subscription& consumer) {
    if (!consumer.starved_) return false;
    if (!caller_.connection()->output_open()) {
      caller_.connection()->starve();  // the drained output asks again
      return false;
    }
    if (consumer.room() == 0 && !consumer.no_ack_)
      return false;  // those may have some on their way
    resume(consumer);
    return true;
  };
  bool first = shared_prefetch_ != 0;
  auto next = consumers_.upper_bound(resumed_first_);
  for (std::size_t left = consumers_.size(); left > 0; --left, ++next) {
    if (next == consumers_.end()) next = consumers_.begin();
    if (resumed(*next->second) && std::exchange(first, false)) resumed_first_ = next->first;
  }
  // A cancelled consumer still receives its deliveries in flight, and is released only then.
  for (auto& consumer : retired_)
    if (consumer->leaving_) resumed(*consumer);
  if (calls_.waiting_get) std::exchange(calls_.waiting_get, nullptr)();
}

// ---- consumers ----------------------------------------------------------------------------------

Result<void> Subscriptions::check_stream_consumer(const metadata::QueueDef& def,
                                                  const ConsumerSpec& spec) const {
  const std::string stream = caller_.where("queue", def.name);
  if (prefetch_ == 0)
    return make_error(Errc::invalid_argument,
                      "consumer prefetch count is not set for '" + stream + "'");
  if (spec.no_ack)
    return make_error(Errc::unsupported,
                      "automatic acknowledgement not supported by stream queues " + stream);
  if (const auto start = parse_stream_start(spec.arguments, stream); !start)
    return make_error(Errc::invalid_argument, start.error().text);
  if (const auto filter = parse_stream_filter(spec.arguments, stream); !filter)
    return make_error(Errc::invalid_argument, filter.error().text);
  return {};
}

/// Also reads the consumer's priority from its arguments.
Result<void> Subscriptions::check_consumer(const metadata::QueueDef& def,
                                           ConsumerSpec& spec) const {
  if (auto fits = validate_consumer_arguments(def, spec.arguments); !fits) return fits;
  if (is_stream(def))
    if (auto fits = check_stream_consumer(def, spec); !fits) return fits;
  if (spec.no_ack && !spec.exclusive)
    if (auto fits = check_auto_ack(def, caller_.broker().policies_for(def)); !fits) return fits;
  // An application that may still declare the queue as classic may also consume as it did.
  constexpr auto kClassic = metadata::QueueType::classic;
  if (def.type != kClassic && shared_prefetch_ != 0 &&
      std::ranges::count(*def.former, kClassic, &metadata::FormerArguments::type) == 0)
    return make_error(Errc::unsupported,
                      caller_.where("queue", def.name) + " does not support global qos");
  if (const auto most = caller_.broker().options().consumers_max_per_channel;
      most != 0 && consumers_.size() >= most)
    return make_error(Errc::exhausted,
                      fmt::format("reached maximum ({}) of consumers per channel", most));
  if (auto room = check_object_room(*caller_.connection(), "consumer", kConsumerCost); !room)
    return room;
  const FieldValue* priority = spec.arguments.find("x-priority");
  if (priority == nullptr) return {};
  const auto value = priority->as_int();
  if (!value)
    return make_error(Errc::invalid_argument,
                      fmt::format("invalid arg 'x-priority' for {}: \"expected integer, got {}\"",
                                  caller_.where("queue", def.name), priority->type_name()));
  spec.priority = static_cast<std::int32_t>(std::clamp<std::int64_t>(*value, INT32_MIN, INT32_MAX));
  return {};
}

void Subscriptions::count_in_census(Subscription& consumer) const {
  const metadata::QueueDef& def = consumer.queue_->def();
  const auto declaration = consumer.census_entry_
                               ? consumer.census_entry_->habit().declaration
                               : caller_.connection()->declarations().find(def.name);
  consumer.census_entry_ =
      caller_.broker().habit_census.add(def, {declaration, shared_prefetch_ != 0});
}

Result<void> Subscriptions::subscribe(std::string_view queue_name, ConsumerSpec spec,
                                      std::unique_ptr<Subscription> sink,
                                      std::function<void(const Result<void>&)> done) {
  if (auto allowed = caller_.may_read(queue_name); !allowed) return allowed;
  if (has(spec.tag))
    return make_error(Errc::conflict, "attempt to reuse consumer tag '" + spec.tag + "'");
  const auto found = caller_.find_queue(queue_name);
  if (!found) return found.error();
  const auto& queue = *found;
  if (auto fits = check_consumer(queue->def(), spec); !fits) return fits;
  if (const FieldValue* timeout = spec.arguments.find("x-consumer-timeout");
      timeout != nullptr && follows_4_3(caller_.broker())) {
    if (timeout->as_int().value_or(0) <= 0)
      return make_error(Errc::invalid_argument, "invalid arg 'x-consumer-timeout' for " +
                                                    caller_.where("queue", queue_name) +
                                                    ": expected a positive integer");
    sink->timeout_.set_own(timeout->as_int().value_or(0));
  }
  ClientSession& connection = *caller_.connection();
  connection.note_consumer();
  spec.holder = caller_.broker().next_holder();
  spec.prefetch = spec.no_ack ? 0 : prefetch_;
  spec.channel_name = connection.channel_name(caller_.number());
  spec.outlasts_outage = spec.outlasts_outage && may_await_leader(caller_.asker(), queue->def());
  spec.user = connection.user();
  spec.connection = connection.id();
  Subscription& consumer = *sink;
  if (!is_abandoned_) is_abandoned_ = std::make_unique<bool>(false);
  consumer.owner_ = this;
  consumer.is_abandoned_ = is_abandoned_.get();
  consumer.queue_ = queue;
  consumer.tag_ = spec.tag;
  consumer.holder_ = spec.holder;
  consumer.no_ack_ = spec.no_ack;
  consumer.type_ = queue->def().type;
  consumer.shared_limit_ = shared_prefetch_ != 0 && !spec.no_ack;
  count_in_census(consumer);
  consumers_.emplace(spec.tag, std::move(sink));  // added early, so that release() finds it
  caller_.note_consumers(consumers_.size());
  auto subscribed = [this, alive = caller_.alive(), queue, tag = spec.tag, acks = !spec.no_ack,
                     done = std::move(done)](QueueError refused) {
    if (alive.expired()) return;
    --calls_.unanswered;
    if (refused != QueueError::none) {
      consumers_.erase(tag);
      caller_.note_consumers(consumers_.size());
      return done(caller_.error_of(refused, queue->def()));
    }
    if (has(tag))
      caller_.broker().events().consumer(*caller_.connection(), caller_.number(), tag, queue->def(),
                                         acks, true);
    done({});
  };
  if (consumer.listed_tag != nullptr) spec.tag = consumer.listed_tag;
  ++calls_.unanswered;
  queue->subscribe(std::move(spec), consumer, std::move(subscribed));
  return {};
}

void Subscriptions::cancel(const std::string& tag, std::function<void()> done) {
  auto entry = consumers_.extract(tag);
  caller_.note_consumers(consumers_.size());
  Subscription& consumer = *entry.mapped();
  retire(std::move(entry.mapped()));
  const metadata::QueueDef& def = consumer.queue_->def();
  caller_.broker().events().consumer(*caller_.connection(), caller_.number(), tag, def,
                                     !consumer.no_ack_, false);
  leave(consumer, [this, uid = def.uid, may_end = def.auto_delete, done = std::move(done)] {
    SessionDebts& debts = caller_.connection()->debts;
    if (may_end) debts.await_end_of_queue(caller_.number(), uid);
    if (!done) return;
    if (!may_end) return done();
    debts.when_queues_ended(caller_.number(), [alive = caller_.alive(), done] {
      if (!alive.expired()) done();
    });
  });
}

void Subscriptions::leave(Subscription& consumer, std::function<void()> then) {
  consumer.leaving_ = true;
  caller_.broker().flow().fan_outs().complete(consumer.queue_->def().uid);
  ++calls_.unanswered;
  consumer.queue_->unsubscribe(consumer.holder_,
                               [this, alive = caller_.alive(), &consumer, then = std::move(then)] {
                                 if (alive.expired()) return;
                                 --calls_.unanswered;
                                 consumer.leaving_ = false;
                                 then();
                               });
}

void Subscriptions::end_by_server(Subscription& consumer) {
  auto entry = consumers_.extract(consumer.tag());
  caller_.note_consumers(consumers_.size());
  if (entry.empty()) return;
  if (entry.mapped().get() != &consumer) {  // the consumer was cancelled and its tag reused
    consumers_.insert(std::move(entry));
    caller_.note_consumers(consumers_.size());
    return;
  }
  retire(std::move(entry.mapped()));
  consumer.on_cancelled();
}

void Subscriptions::recheck_permissions() {
  std::string next_tag;
  if (TurnBudget unlimited; !has_many_consumers()) {
    recheck_some(next_tag, unlimited);
    return;
  }
  ++pauses_.rechecks;
  caller_.broker().work().add([this, alive = caller_.alive(), next_tag]() mutable {
    if (alive.expired()) return false;
    if (recheck_some(next_tag, caller_.broker().work().budget())) return true;
    if (--pauses_.rechecks == 0) resume_consumers();
    return false;
  });
}

bool Subscriptions::recheck_some(std::string& next_tag, TurnBudget& budget) {
  constexpr WorkUnits kCheckCost = 500, kCancelCost = 3 * kMicrosecondOfWork;
  std::vector<Subscription*> lost;
  auto next = consumers_.lower_bound(next_tag);
  for (; next != consumers_.end() && budget.has_room(); ++next) {
    const auto allowed = caller_.may_read(next->second->queue_->def().name);
    if (!allowed && !access::is_pending(allowed.error())) lost.push_back(next->second.get());
    budget.pay(allowed ? kCheckCost : kCancelCost);
  }
  const bool has_more = next != consumers_.end();
  if (has_more) next_tag = next->first;
  for (Subscription* consumer : lost) {
    report_broker_cancel(caller_.broker(), *consumer->queue_, consumer->holder_);
    leave(*consumer, [] {});
    end_by_server(*consumer);
  }
  return has_more;
}

Result<void> Subscriptions::get(std::string_view queue_name, bool no_ack,
                                std::function<void(const Result<Got>&)> done) {
  const auto found = caller_.readable_queue(queue_name);
  if (!found) return found.error();
  const auto& queue = *found;
  if (queue->def().type == metadata::QueueType::stream)
    return make_error(Errc::unsupported,
                      "basic.get on a stream: " + caller_.where("queue", queue_name));
  if (!no_ack && !has_unacked_room())
    return make_error(Errc::exhausted,
                      fmt::format("the node has no memory for more than {} unacknowledged "
                                  "deliveries on this channel",
                                  unacked_.size() - settled_inside_));
  ask_queue(queue, no_ack, std::move(done));
  return {};
}

/// A get first waits for the memory of the message that it expects. If a larger one comes for which
/// the node has no memory, it goes back, and the get is repeated.
/// A request without a connection limits its own answer.
void Subscriptions::ask_queue(const std::shared_ptr<QueueEndpoint>& queue, bool no_ack,
                              std::function<void(const Result<Got>&)> done) {
  DeliveryRoom& room = caller_.broker().clients().rooms().deliveries();
  ClientSession* const client = caller_.connection();
  const std::size_t expected = client == nullptr ? 0 : room.gets().expected_size(queue->def().uid);
  if (expected != 0 && !client->has_memory_for(expected, nullptr)) {
    calls_.waiting_get = [this, queue, no_ack, done = std::move(done)] {
      ask_queue(queue, no_ack, done);
    };
    return;
  }
  remember_got_from(queue);  // also with no-ack, as release() must end a waiting get
  ++calls_.unanswered;
  queue->get(
      get_holder_, no_ack,
      [this, alive = caller_.alive(), no_ack, queue, client, expected, &room,
       ticket = room.gets().open(expected), done = std::move(done)](const GetResult& got) {
        *ticket = {};
        if (alive.expired()) return;
        --calls_.unanswered;
        const metadata::QueueDef& def = queue->def();
        if (got.error == QueueError::unsupported)
          return done(
              make_error(Errc::already_exists, "cannot obtain access to locked " +
                                                   caller_.where("queue", def.name) +
                                                   ". basic.get operations are not supported by "
                                                   "quorum queues with single active consumer"));
        if (got.error != QueueError::none) return done(caller_.error_of(got.error, def));
        const std::size_t size = got.delivery ? got.delivery->message.record_size() : 0;
        room.gets().note_size(def.uid, size);
        if (!got.delivery) {
          caller_.count_delivery(def.type, &MessageCounts::get_empty);
          return done(Got{});
        }
        const std::span<const Position> position(&got.delivery->position, 1);
        if (client != nullptr && size > expected &&
            !client->has_memory_for(size, got.delivery->block->get())) {
          calls_.waiting_get = [this, queue, no_ack, done] { ask_queue(queue, no_ack, done); };
          return queue->settle(get_holder_, position, Settle::unseen);
        }
        if (no_ack) queue->settle(get_holder_, position, Settle::ack);
        caller_.count_delivery(def.type, no_ack ? &MessageCounts::get_no_ack : &MessageCounts::get);
        const std::uint64_t tag = note(*queue, get_holder_, *got.delivery, no_ack, false);
        done(Got{&*got.delivery, tag, got.remaining, def.type, def.level});
      });
}

}  // namespace warren::broker

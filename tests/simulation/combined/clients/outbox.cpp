#include "tests/simulation/combined/clients/outbox.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/publishing/publish_batch.h"

namespace warren::simulation::combined {

void Outbox::make_messages() {
  Prng& prng = scene_.world.prng;
  const bool may_burst = plan_.burst != 0 && busy_keys_.size() < plan_.keys.size();
  if (may_burst && (std::exchange(is_burst_due_, false) || prng.chance(1, 50))) {
    for (int n = 0; n < plan_.burst; ++n) make_message(pick(prng, plan_.keys));
  } else if (const int key = pick(prng, plan_.keys); !busy_keys_.contains(key)) {
    make_message(key);
  }
}

void Outbox::make_message(int key) {
  Prng& prng = scene_.world.prng;
  Message message;
  message.key = key;
  if (plan_.wants_confirms) busy_keys_.insert(key);
  message.is_huge = plan_.sends_huge_messages && prng.chance(1, 30 + 2 * plan_.burst);
  if (owes_oversized_message_ && prng.chance(1, 10)) {
    owes_oversized_message_ = false;
    message.body_bytes = broker::kCopiedRecordMax + 1;
  }
  for (const QueuePlan& queue : flow_.queues)
    if (std::ranges::count(queue.keys, message.key) != 0) message.queues.push_back(queue.id);
  message.goes_to_one_queue = flow_.chooses_one_queue();
  message.is_persistent = !prng.chance(plan_.transient_percent, 100);
  message.wants_confirm = plan_.wants_confirms;
  message.is_from_mqtt = plan_.uses_mqtt;
  message.is_deduplicated = flow_.deduplicates();
  message.has_named_publisher = plan_.is_named;
  if (flow_.is_delayed()) message.delay = prng.between(1, 3'000) * 1'000;
  message.priority = pick(prng, plan_.priorities);
  // A window must not drop a message that shares only its id with another one.
  if (plan_.sets_message_ids && prng.chance(5, 6))
    message.message_id =
        prng.chance(1, 4) ? "shared" : std::to_string(scene_.history.messages.size());
  if (flow_.has_delay_operator) {
    message.message_id = std::to_string(scene_.history.messages.size());
    if (prng.chance(1, 4)) message.delay = 3'600 * kSecond;
  }
  unsent_.insert(scene_.history.messages.size());
  scene_.history.messages.push_back(std::move(message));
}

std::optional<MessageId> Outbox::take_next(ConnectionId connection) {
  World& world = scene_.world;
  if (world.now() < next_at_) return std::nullopt;
  while (!repetitions_.empty() &&
         (repetitions_.begin()->first <= world.now() || scene_.phase != Phase::traffic))
    unsent_.insert(repetitions_.extract(repetitions_.begin()).mapped());
  if (unsent_.empty() && scene_.phase == Phase::traffic) make_messages();
  if (unsent_.empty()) return std::nullopt;
  const MessageId message = unsent_.extract(unsent_.begin()).value();
  if (unsent_.empty() && world.prng.chance(3, 4))
    next_at_ = world.now() + world.prng.between(1, plan_.longest_gap);
  world.trace("{} publishes m{} on c{}", flow_.name, message, connection);
  scene_.history.messages[message].publishes.push_back({connection, world.now()});
  if (plan_.wants_confirms) unanswered_.emplace(++last_number_, message);
  return message;
}

MessageId Outbox::make_rolled_back(ConnectionId connection) {
  scene_.history.messages.push_back({.queues = {},
                                     .publishes = {{connection, scene_.world.now()}},
                                     .key = plan_.keys.front(),
                                     .wants_confirm = false});
  return scene_.history.messages.size() - 1;
}

amqp::BasicProperties Outbox::properties_of(MessageId id) const {
  const Message& message = scene_.history.messages[id];
  amqp::BasicProperties properties = basic_properties_of(flow_, message);
  properties.headers->set("x-deduplication-header", FieldValue(std::to_string(id)));
  if (plan_.stamps_attempts)
    properties.headers->set("traceparent", FieldValue(std::to_string(message.publishes.size())));
  if (message.delay != 0) properties.headers->set("x-delay", FieldValue(message.delay / 1'000));
  return properties;
}

std::string Outbox::routing_key_of(MessageId id) const {
  if (flow_.exchange.empty()) return scene_.history.queues[flow_.queues.front().id].name;
  return flow_.routing_key(scene_.history.messages[id].key);
}

void Outbox::on_confirmed(MessageId id) {
  World& world = scene_.world;
  Message& message = scene_.history.messages[id];
  message.publishes.back().confirmed_at = world.now();
  if (plan_.sets_message_ids && message.publishes.size() == 1 && world.prng.chance(1, 8))
    repetitions_.emplace(world.now() + pick<Micros>(world.prng, {0, 2, 6, 15}) * kSecond, id);
  else
    busy_keys_.erase(busy_keys_.find(message.key));
}

void Outbox::on_answer(std::uint64_t number, bool multiple, bool is_confirmed) {
  if (!multiple && !unanswered_.contains(number))
    throw Violation{"one-answer",
                    fmt::format("a publisher of {} awaits no answer {}", flow_.name, number)};
  for (auto entry = unanswered_.lower_bound(multiple ? 0 : number);
       entry != unanswered_.end() && entry->first <= number; entry = unanswered_.erase(entry)) {
    Message& message = scene_.history.messages[entry->second];
    if (is_confirmed) {
      on_confirmed(entry->second);
    } else {
      message.publishes.back().refused_at = scene_.world.now();
      unsent_.insert(entry->second);
      next_at_ = scene_.world.now() + 2 * kSecond;
    }
  }
}

void Outbox::on_new_connection() {
  for (const auto& [number, message] : std::exchange(unanswered_, {})) unsent_.insert(message);
  last_number_ = 0;
}

Micros Outbox::longest_wait() const {
  if (unanswered_.empty()) return 0;
  const Message& oldest = scene_.history.messages[unanswered_.begin()->second];
  return scene_.world.now() - oldest.publishes.back().sent_at;
}

}  // namespace warren::simulation::combined

#include "tests/simulation/combined/queue_versions.h"

namespace warren::simulation::combined {

Queue::Type type_in_version(const Queue& queue, int version) {
  if (version % 2 == 0) return queue.type;
  return queue.type == Queue::Type::quorum ? Queue::Type::classic : Queue::Type::quorum;
}

FieldTable queue_arguments(const History& history, const Flow& flow, const Queue& queue,
                           int version) {
  const Queue::Type type = type_in_version(queue, version);
  const Queue::Limit limit = version == 2 ? Queue::Limit::none : queue.limit;
  FieldTable table;
  const auto set_text = [&table](const char* name, const std::string& value) {
    table.set(name, FieldValue(value));
  };
  if (type == Queue::Type::quorum) set_text("x-queue-type", "quorum");
  if (type == Queue::Type::stream) set_text("x-queue-type", "stream");
  if (queue.has_message_groups)
    set_text("x-group-by", flow.exchange.empty() ? "header:key" : "routing-key");
  if (queue.group_window != 1) table.set("x-group-window", std::int64_t{queue.group_window});
  if (queue.has_single_active_consumer) table.set("x-single-active-consumer", FieldValue(true));
  if (limit == Queue::Limit::time_to_live) table.set("x-message-ttl", std::int64_t{3'000});
  if (limit == Queue::Limit::length) table.set("x-max-length", std::int64_t{10});
  if (queue.dead_letter_queue) {
    set_text("x-dead-letter-exchange", "");
    set_text("x-dead-letter-routing-key", history.queues[*queue.dead_letter_queue].name);
  }
  if (version != 0) table.set("x-expires", std::int64_t{3'600'000} * version);
  // A change of the priorities makes the leader build the queue anew from its log.
  if (version >= 2 && type == Queue::Type::classic && !queue.has_message_groups)
    table.set("x-max-priority", std::int64_t{3});
  return table;
}

}  // namespace warren::simulation::combined

#include "node/queues/queue/alteration/redefinition.h"

#include <utility>

#include "cluster/metadata/remainder.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {

namespace {

FieldValue argument_or_void(const metadata::QueueDef& def, std::string_view name) {
  const FieldValue* value = def.arguments.find(name);
  return value == nullptr ? FieldValue() : *value;
}

}  // namespace

bool differ_in_priorities(const metadata::QueueDef& a, const metadata::QueueDef& b) {
  const auto highest = [](const metadata::QueueDef& def) {
    return argument_or_void(def, "x-max-priority").as_int().value_or(0);
  };
  return highest(a) != highest(b) || (a.type != b.type && a.level >= metadata::CompatLevel::v4_2);
}

bool differ_in_single_active(const metadata::QueueDef& a, const metadata::QueueDef& b) {
  const auto is_single = [](const metadata::QueueDef& def) {
    return argument_or_void(def, "x-single-active-consumer").as_bool().value_or(false);
  };
  return is_single(a) != is_single(b);
}

bool needs_new_term(const metadata::QueueDef& a, const metadata::QueueDef& b) {
  constexpr std::string_view kHeader = "x-deduplication-header";
  return differ_in_priorities(a, b) || differ_in_single_active(a, b) ||
         argument_or_void(a, kHeader) != argument_or_void(b, kHeader);
}

void Redefinition::apply(Queue& queue, const metadata::SharedQueueDef& def,
                         QueueSettings settings) {
  if (queue.over()) return;
  if (queue.ledger_.is_copy()) {
    QueueState& state = queue.dispatcher_.state();
    state.awaits_new_term = state.awaits_new_term || needs_new_term(*queue.def_, *def);
    state.quorum = def->type == metadata::QueueType::quorum;
    queue.ledger_.all_logged_ = state.quorum || state.awaits_new_term;
    queue.dispatcher_.consumers().by_priority_ = state.quorum;
  }
  queue.def_ = def;
  queue.apply_settings(std::move(settings));
  // The type decides the place of returned messages, and may change while the settings stay equal.
  queue.change([&queue] { queue.dispatcher_.settings_changed(false); });
  if (!metadata::is_remainder(*def)) return;
  queue.dispatcher_.state().auto_delete = false;
  // The proxies of a replicated queue would take a cancellation for the loss of its leader.
  while (!def->moves() && !queue.over() && !queue.dispatcher_.consumers().empty()) {
    const Consumer& consumer = queue.dispatcher_.consumers().oldest();
    ConsumerSink* const sink = consumer.sink;
    queue.unsubscribe(consumer.spec.holder);
    sink->cancelled();
  }
}

void Redefinition::continue_positions(Queue& fresh, const Queue& failed) {
  fresh.ledger_.next_ = failed.ledger_.next_;
}

bool Redefinition::awaits_new_term(ServedQueue& queue) {
  auto* const plain = dynamic_cast<Queue*>(&queue);
  return plain != nullptr && !plain->over() && plain->dispatcher_.state().awaits_new_term;
}

bool Redefinition::logs_everything(ServedQueue& queue) {
  return queue.def().type == metadata::QueueType::quorum || awaits_new_term(queue);
}

}  // namespace warren::broker

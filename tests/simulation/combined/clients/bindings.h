#pragma once
// The bindings that give a queue the keys of its plan.

#include <string>
#include <vector>

#include "base/field_table.h"
#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

struct Binding {
  std::string routing_key, arguments{};
  std::string exchange{};  ///< empty for that of the flow
};

inline std::vector<Binding> bindings_of(const Flow& flow, const QueuePlan& queue) {
  std::vector<Binding> bindings;
  for (const int key : queue.letter_keys)
    bindings.push_back({flow.routing_key(key), "", flow.letter_exchange});
  if (flow.exchange.empty() || queue.keys.empty()) return bindings;
  if (flow.prefers_local_queues()) return {{""}, {"", "", flow.name + "-fallback"}};
  if (flow.chooses_one_queue()) return {{"1"}};
  if (flow.exchange_type == "topic" && &queue == &flow.queues.front()) return {{flow.name + ".*"}};
  for (const int key : queue.keys) {
    FieldTable arguments;
    if (flow.exchange_type == "headers") arguments.set("key", FieldValue(flow.key_header(key)));
    if (flow.discards == Discard::super_stream)
      arguments.set("x-stream-partition-order", FieldValue(std::int64_t{key}));
    bindings.push_back({flow.routing_key(key), arguments.encode()});
  }
  return bindings;
}

}  // namespace warren::simulation::combined

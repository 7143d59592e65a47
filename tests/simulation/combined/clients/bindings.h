#pragma once
// The bindings that give a queue the keys of its plan.

#include <string>
#include <vector>

#include "base/field_table.h"
#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

struct Binding {
  std::string routing_key, arguments{};
  bool is_for_fallback{false};
};

inline std::vector<Binding> bindings_of(const Flow& flow, const QueuePlan& queue) {
  if (flow.exchange.empty() || queue.keys.empty()) return {};
  if (flow.prefers_local_queues()) return {{""}, {"", "", true}};
  if (flow.chooses_one_queue()) return {{"1"}};
  if (flow.exchange_type == "topic" && &queue == &flow.queues.front()) return {{flow.name + ".*"}};
  std::vector<Binding> bindings;
  for (const int key : queue.keys) {
    FieldTable arguments;
    if (flow.exchange_type == "headers") arguments.set("key", FieldValue(flow.routing_key(key)));
    bindings.push_back({flow.routing_key(key), arguments.encode()});
  }
  return bindings;
}

}  // namespace warren::simulation::combined

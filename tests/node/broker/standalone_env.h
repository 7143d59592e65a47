#pragma once
// The base for test doubles that run a broker without a node. Its catalogue is always current, its
// process never pauses, and sliced work is done at once unless the test holds it.

#include <functional>
#include <utility>
#include <vector>

#include "node/broker/broker.h"
#include "tests/node/queues/queue/standalone_host.h"

namespace warren::broker {

class StandaloneEnv : public WithoutPeers<BrokerEnv> {
 public:
  std::int64_t steady_us() const override { return steady_ms() * 1000; }
  Millis running_ms() const override { return steady_ms(); }
  void in_slices(std::string_view, std::function<bool()> step) override {
    if (holds_slices) return held_slices.push_back(std::move(step));
    while (step()) continue;
  }
  void release_slices() {
    holds_slices = false;
    for (auto& step : std::exchange(held_slices, {})) in_slices({}, std::move(step));
  }

  bool holds_slices{false};
  std::vector<std::function<bool()>> held_slices;
};

}  // namespace warren::broker

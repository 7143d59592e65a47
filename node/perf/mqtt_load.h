#pragma once
// A workload of MQTT publishers and subscribers on one epoll loop.

#include <functional>

#include "node/perf/load.h"

namespace warren::perf {

/// Publisher i and subscriber i use the topic i modulo Options::queues. Each subscriber must get
/// every message of its topic. `progress` is called once a second after all have connected.
Totals run_mqtt_load(const Options& options, const std::function<void(const Totals&)>& progress);

}  // namespace warren::perf

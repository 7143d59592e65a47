#pragma once
// A workload of AMQP 1.0 or the stream protocol on one queue.

#include <functional>

#include "node/perf/load.h"

namespace warren::perf {

/// The consumers of AMQP 1.0 share the messages, and each reader of a stream gets all of them.
/// Without producers, they read the Options::messages that an earlier run has left.
/// `progress` is called once a second after all have connected.
Totals run_link_load(const Options& options, const std::function<void(const Totals&)>& progress);

}  // namespace warren::perf

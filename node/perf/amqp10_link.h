#pragma once
// Publishers and consumers of AMQP 1.0. Their queue is declared with AMQP 0-9-1 on the same port.

#include <memory>

#include "node/perf/link.h"

namespace warren::perf {

Result<std::unique_ptr<Link>> open_amqp10_link(const Options& options, LinkEvents& events,
                                               bool publishes);
Result<void> declare_amqp10_queue(const Options& options);
Result<void> delete_amqp10_queue(const Options& options);

}  // namespace warren::perf

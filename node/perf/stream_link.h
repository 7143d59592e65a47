#pragma once
// Publishers and readers of RabbitMQ's stream protocol. All of them use the node of the URI.
// Source: RabbitMQ's PROTOCOL.adoc.

#include <memory>

#include "node/perf/link.h"

namespace warren::perf {

Result<std::unique_ptr<Link>> open_stream_link(const Options& options, LinkEvents& events,
                                               bool publishes);
/// A stream that exists is used as it is.
Result<void> create_stream(const Options& options);
Result<void> delete_stream(const Options& options);

}  // namespace warren::perf

#pragma once
// The way from a connection of the stream protocol to one stream, wherever that stream is led.

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "base/clock.h"
#include "node/queues/queue/queue_api.h"

namespace warren::stream_protocol {

struct StreamLink {
  std::shared_ptr<broker::QueueEndpoint> queue;  ///< requires: broker::is_stream(queue->def())
  const Clock* clock{nullptr};                   ///< outlives every copy of the link
  std::function<broker::HolderId()> next_holder;
  /// Runs the function soon, and never inside the call.
  std::function<void(std::function<void()>)> later;
};

}  // namespace warren::stream_protocol

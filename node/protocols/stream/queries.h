#pragma once
// Stored offsets, and the questions that a stream's leader answers. The connection is read on while
// an answer is awaited.

#include <cstddef>

#include "node/protocols/stream/context.h"

namespace warren::stream_protocol {

/// Owner: the session. Each function handles and ends the context's current command.
class Queries {
 public:
  explicit Queries(Context& context) : context_(context) {}

  void store_offset();
  /// QueryOffset, QueryPublisherSequence and StreamStats.
  void ask();

  bool idle() const { return open_ == 0; }
  /// Whether so many answers are awaited that the connection must not be read.
  bool full() const { return open_ >= kOpenMax; }

 private:
  static constexpr std::size_t kOpenMax = 256;

  Context& context_;
  std::size_t open_{0};
};

}  // namespace warren::stream_protocol

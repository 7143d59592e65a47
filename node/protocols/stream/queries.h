#pragma once
// Stored offsets, and the questions that a stream's leader answers. The connection is read on while
// an answer is awaited.

#include <cstddef>
#include <string>

#include "node/protocols/stream/context.h"
#include "node/protocols/stream/pending_offsets.h"

namespace warren::stream_protocol {

/// Owner: the session. Each function handles and ends the context's current command.
class Queries {
 public:
  explicit Queries(Context& context) : context_(context) {}

  /// `arrived_ms` is the steady time at which the frame reached this node.
  void store_offset(Millis arrived_ms);
  /// QueryOffset, QueryPublisherSequence and StreamStats.
  void ask();

  /// Call before anything that the client may expect to come after its stored offsets.
  void send_held_offsets() { offsets_.send_held(); }

  bool idle() const { return open_ + offsets_.unanswered() == 0; }
  /// Whether so many answers are awaited that the connection must not be read.
  bool full() const { return open_ + offsets_.unanswered() >= kOpenMax; }

 private:
  static constexpr std::size_t kOpenMax = 256;

  struct Query {
    Key key;
    std::uint32_t correlation;
    Stream stream;
    std::string reference;  ///< empty for the statistics
  };

  void ask_leader(const Query& query, broker::Attempt attempt);
  void ask_for_offset(const Query& query, broker::Attempt attempt);
  void repeat(const Query& query, broker::Attempt attempt);
  void answer_or_wait(const Query& query, const Result<StreamFacts>& facts,
                      broker::Attempt attempt);

  Context& context_;
  std::size_t open_{0};
  PendingOffsets offsets_{context_};
};

}  // namespace warren::stream_protocol

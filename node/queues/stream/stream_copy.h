#pragma once
// A node's copy of a stream that another node leads, as its readers see it. Owner: the broker's
// thread.

#include <memory>
#include <string_view>

#include "base/split_bytes.h"
#include "node/queues/stream/stream_index.h"

namespace warren::broker {

class StreamCopyListener {
 public:
  virtual ~StreamCopyListener() = default;
  /// The index has gained a chunk. `messages` are valid only during the call.
  virtual void on_chunk(LogIndex entry, const Chunk& chunk, std::string_view messages) = 0;
  /// Answers StreamCopy::read in a later turn.
  virtual void on_read(LogIndex entry, SplitBytes record, const Result<void>& result) = 0;
};

class StreamCopy {
 public:
  virtual ~StreamCopy() = default;
  virtual std::shared_ptr<const StreamIndex> index() const = 0;
  /// Replaces the copy's one listener.
  virtual void listen(std::weak_ptr<StreamCopyListener> listener) = 0;
  /// Whether index() still advances, and the term is the one for which the copy was opened.
  virtual bool is_valid() const = 0;
  /// Whether the disc works at its usual speed.
  virtual bool is_healthy() const = 0;
  /// A damaged entry may get no answer until it has been repaired.
  virtual void read(LogIndex entry) = 0;
  /// Asks the leader how far the log is committed, which it would say with its next heartbeat.
  virtual void refresh() = 0;
  /// A fault has interrupted the readers of the copy, which goes out of service.
  virtual void on_fault(const std::string& /*cause*/) {}
};

}  // namespace warren::broker

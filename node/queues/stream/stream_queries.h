#pragma once
// The queries of the stream protocol that wait at a stream's leader. Owner: a StreamQueue.

#include <map>
#include <optional>
#include <string>

#include "node/queues/stream/stream_index.h"

namespace warren::broker {

class StreamQueries {
 public:
  /// The answer waits until `appended`, the leader's newest log entry, is committed.
  void add(HolderId holder, const FactsQuery& query, const OnReply& done, LogIndex appended);
  /// Call when a fence is set, and when the leader takes over the fences of former leaders.
  void note_fence(Millis steady_ms) { fenced_at_ = steady_ms; }
  void release_range(HolderId first, HolderId end);
  bool empty() const { return waiting_.empty(); }
  /// `last_chunk` is the first position of the newest committed chunk.
  void answer(const StreamIndex& index, LogIndex committed, Position last_chunk, Millis now,
              Millis steady_ms);
  void fail_all(QueueError why);

 private:
  struct Query {
    OnReply done;
    LogIndex after{0};
    std::optional<std::string> reference;  ///< "" stands for all
  };
  std::map<HolderId, Query> waiting_;
  Millis fenced_at_{0};  ///< no fence is younger than this steady time
};

}  // namespace warren::broker

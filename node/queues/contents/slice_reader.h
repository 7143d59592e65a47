#pragma once
// Reads one slice of a queue's contents in short steps. The queue goes on between the steps, and
// nothing is pinned: a message that has left before its step is not in the slice.

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bound.h"
#include "node/message/contents_slice.h"
#include "node/queues/contents/contents_source.h"
#include "node/queues/contents/copied_routes.h"

namespace warren::broker {

struct ReadRequest {
  Position from{1};
  Position until{0};  ///< exclusive; 0 = the queue's end at the first step
  /// Of the records and their stored routes. The first message, or a stream's first chunk, is read
  /// whatever its size, unless this is 0.
  std::size_t max_bytes{std::size_t{1} << 20};
  bool mirror{false};        ///< also describe the messages below `from`
  Position live_from{1};     ///< where that description begins
  QueueByUid find_target{};  ///< if set, the slice has the stored routes of its messages
  /// The slice has the decisions of its messages, and without `until` the queue's receipts.
  bool transfers{false};
};

struct ReadOutcome {
  std::string slice{};  ///< encoded
  Position next{1};
  Position end{1};         ///< of the queue, at the first step
  Position live_next{0};   ///< where the description below `from` has to go on; 0 = it is complete
  bool more{false};        ///< live messages remain between `next` and the end of the request
  std::uint64_t count{0};  ///< messages in the slice
  std::uint64_t messages{0};  ///< in the queue, at the first step
};

class SliceReader {
 public:
  /// The live ranges, and the returned messages, that one slice lists below `from`.
  static constexpr Bound<std::size_t> kWindowRanges{"ranges of a window", 4096, 1};

  explicit SliceReader(const ReadRequest& request);

  /// Every step must be given the same copy of the queue. Errors: corruption, io.
  Result<ContentsStep> step(ContentsSource& source);
  /// Leaves out the message at which a step has failed.
  void skip_unreadable() { ++at_; }
  bool has_messages() const { return !records_.empty(); }
  /// Requires: the last step was `done`, or the slice has messages.
  ReadOutcome finish();

 private:
  Result<void> begin(ContentsSource& source);
  void describe_window(ContentsSource& source);
  /// Copies the live messages from `at_` on. Returns false when the slice is full.
  Result<bool> copy_run(ContentsSource& source, StoredRun run);
  std::size_t slice_bytes() const { return records_.size() + route_bytes_; }
  std::size_t route_bytes_of(const codec::Returns& returns) const;
  void add_returned(ContentsSource& source, Range range);

  const ReadRequest request_;
  ContentsSlice slice_;
  std::string records_;
  RouteCollector routes_;
  std::size_t route_bytes_{0};  ///< as stored, of the messages in `records_`
  ReadOutcome outcome_;
  bool begun_{false};
  Position at_;           ///< the messages below it have been looked at
  Position limit_{0};     ///< no message at or above it is wanted
  LogIndex previous_{0};  ///< the entry of the last run
};

}  // namespace warren::broker

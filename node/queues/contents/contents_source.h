#pragma once
// The interface through which the messages of a queue or a stream are read, wherever they are
// stored. A source is made for one step of the work, and is not kept beyond the current turn.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/queue/returns/return_table.h"

namespace warren::broker {

class ReceivedTransfers;

/// The state of work that is done in short steps. `waits`: try again in a moment.
enum class ContentsStep : std::uint8_t { more, waits, done };

struct ContentsSummary {
  bool stream{false};
  Position first{1};            ///< no message has a lower position
  Position end{1};              ///< every message has a lower position
  Position delivered_below{0};  ///< lower positions may have been delivered
  std::uint64_t messages{0};
};

/// The messages [first, first + count) of one log record, including those that have left.
struct StoredRun {
  Position first{0};
  std::uint32_t count{0};
  std::string_view records;  ///< not validated
  std::shared_ptr<const void> owner;
  LogIndex entry{0};
  Millis wall_ms{0};           ///< of a stream's chunk
  bool begins_segment{false};  ///< likewise
  Position end() const { return first + count; }
};

class ContentsSource {
 public:
  using Returned = ReturnTable;

  virtual ~ContentsSource() = default;
  virtual ContentsSummary summary() = 0;
  /// Some consecutive live positions, beginning with the first one at or after `from`. The range
  /// is empty (`end` is 0) if there is none.
  virtual Range live_from(Position from) = 0;
  /// The highest live position below `end`; 0 if there is none.
  virtual Position last_live_below(Position end) = 0;
  /// The run that holds the live position `p`. A stream that has lost messages gives the next run
  /// instead, or an empty one. `previous` is the entry of the run before it, or 0 if unknown.
  /// Errors: unavailable (the bytes are on their way), corruption, io.
  virtual Result<StoredRun> run_of(Position p, LogIndex previous) = 0;
  /// The live messages that have come back from consumers.
  virtual const Returned& returned() = 0;
  /// May be null. No receipt is of a message at or above the end of summary().
  virtual const ReceivedTransfers* received() = 0;
  /// ContentsSlice::tracking for a copy that has the messages below `end`.
  virtual std::string tracking(Position /*end*/) { return {}; }
};

/// Walks over the messages of a run.
class RunWalk {
 public:
  RunWalk() = default;
  explicit RunWalk(StoredRun run) : run_(std::move(run)), at_(run_.first), rest_(run_.records) {}

  const StoredRun& run() const { return run_; }
  /// Whether advance_to() may be called with this position.
  bool reaches(Position p) const { return p >= at_ && p < run_.end(); }
  /// Returns the message at `p`. Requires: reaches(p). Errors: corruption.
  Result<MessageView> advance_to(Position p);

 private:
  StoredRun run_;
  Position at_{0};
  std::string_view rest_;  ///< from the record at `at_` on
};

/// A hash that tells a message from another one that once had its position. It is never 0.
std::uint64_t fingerprint_of(const MessageView& message);
/// That of the live message at `p`, or 0 if the source has lost it. Errors: those of run_of().
Result<std::uint64_t> fingerprint_at(ContentsSource& source, Position p);

}  // namespace warren::broker

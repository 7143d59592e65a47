#pragma once
// Reads records back from the logs of this node, within a budget for each turn.
// Owner: QueueGroups, outside the replica's turn.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <variant>
#include <vector>

#include "cluster/replica/replica_node.h"
#include "node/queues/logs/piecewise_read.h"
#include "node/queues/logs/turns.h"
#include "node/queues/queue/served_queue.h"
#include "node/queues/stream/stream_copy.h"

namespace warren::queue_logs {

/// The reads that one queue has asked for.
struct LogReads {
  std::vector<broker::LogIndex> wanted;
  /// The records that span several entries, and whose reading has begun.
  std::map<broker::LogIndex, PiecewiseRead> large;
  std::unique_ptr<replica::EntryLoader> loader;  ///< null while nothing is wanted
  bool is_within_record{false};     ///< it has read a piece of a large record, and goes on with it
  std::uint32_t turns_waited{0};    ///< because other queues used up those turns
  std::uint64_t appended_bytes{0};  ///< by which the log has grown since the last load from disc
};

/// Serves the reads of one turn. The node reads large records one after the other, and one piece in
/// each turn. Queues that share a body would otherwise hold a partial copy each.
class ReadScheduler {
 public:
  struct Reader {
    metadata::QueueUid uid;
    LogReads* reads;
    /// Gets the records in a later turn.
    std::variant<std::weak_ptr<broker::ServedQueue>, std::weak_ptr<broker::StreamCopyListener>>
        user;
  };

  /// `on_loaded` is called in a later turn, when the disc has delivered entries of a queue.
  ReadScheduler(const replica::ReplicaNode& replica, const Turns& turns, bool is_contested,
                std::function<void(metadata::QueueUid)> on_loaded)
      : replica_(replica),
        turns_(turns),
        on_loaded_(std::move(on_loaded)),
        is_contested_(is_contested),
        budget_(is_contested ? kContestedBytes : kBytesPerTurn) {}

  void add(Reader reader) { readers_.push_back(std::move(reader)); }
  /// Serves the queues that have waited longest. Returns the queues that the next turn must add
  /// again.
  std::vector<metadata::QueueUid> run();
  /// The size of a queue's next load from disc. While clients compete for the node, the `queues` of
  /// a turn share its budget. The share grows with the queue's log, so that the readers of a
  /// backlog gain on its publishers.
  static std::size_t load_bytes(bool is_contested, std::size_t queues,
                                std::uint64_t appended_bytes);

 private:
  /// Entries stay in memory until their queues have processed them.
  static constexpr std::size_t kBytesPerTurn = 4 << 20;
  /// A light publisher waits for several turns with each message.
  static constexpr std::size_t kContestedBytes = 256 << 10;

  void serve(const Reader& reader);
  /// Returns the record at `index`. It has no block if the record spans entries that are still to
  /// be read.
  Result<SplitBytes> read_some(const Reader& reader, broker::LogIndex index);

  const replica::ReplicaNode& replica_;
  const Turns& turns_;
  const std::function<void(metadata::QueueUid)> on_loaded_;
  const bool is_contested_;
  const std::size_t budget_;
  std::vector<Reader> readers_;
  std::size_t bytes_{0};
  bool is_record_begun_{false};  ///< some queue is within a large record
};

}  // namespace warren::queue_logs

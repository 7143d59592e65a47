#pragma once
// The leader's side of a stream that follows another broker. It logs the steps of the migration,
// puts publishes into the outbox, and empties the outbox into the stream when the migration is
// over.

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "base/split_bytes.h"
#include "cluster/metadata/catalogue.h"
#include "node/queues/stream/chunk_cache.h"
#include "node/queues/stream/follow_index.h"

namespace warren::broker {

class StreamQueue;

/// Reads the first field of the record that node/migration/core/record.cpp writes.
bool is_migration_running(const metadata::Catalogue& catalogue);

/// Owner: a StreamQueue.
class StreamFollower {
 public:
  /// The interval at which a stream with outgoing messages looks whether the migration still runs.
  static constexpr Millis kCheckMs = 500;

  explicit StreamFollower(StreamQueue& stream);
  /// Makes the stream's follower if it has none.
  static StreamFollower& of(StreamQueue& stream);
  /// `is_running` tells whether the cluster runs a migration.
  void watch_migration(std::function<bool()> is_running) { is_migrating_ = std::move(is_running); }

  // ---- for the migration
  /// `version` is that of the state from which the step was made; `begin` and `end` ignore it.
  /// `records` are the messages that a `copy` adds. Returns the log entry to wait for.
  /// Errors: unavailable, conflict, invalid_argument, unsupported.
  Result<LogIndex> take(FollowStep step, std::string_view records, std::uint64_t version);
  /// Errors: unavailable (the stream has another leader).
  Result<bool> is_committed(LogIndex entry);
  const std::shared_ptr<const StreamIndex>& index() const;

  // ---- for the stream
  /// Whether publishes go to the outbox.
  bool follows();
  bool has_outgoing() const;
  /// Retention must not drop own messages while they are being sent.
  bool suspends_retention() const { return state_.follows && !state_.own.empty(); }
  void add_to_outbox(Chunk chunk, CachedChunk kept, std::size_t bytes);
  void advance();
  /// Returns false if the entry was not read for the outbox. `record` is empty after an error.
  bool on_read(LogIndex entry, const SplitBytes& record);

 private:
  struct Waiting {
    CachedChunk chunk;
    std::size_t bytes{0};
  };

  void log(const FollowStep& step, const Waiting* messages = nullptr);
  void check_migration();
  void read_ahead();
  void adopt(Waiting waiting);

  StreamQueue& stream_;
  FollowState state_;  ///< with the steps that are not committed yet
  Position outbox_next_{1};
  std::function<bool()> is_migrating_;
  Millis check_at_{0};
  bool is_running_{true}, is_dismissed_{false};
  // ---- while the outbox is being emptied
  std::map<LogIndex, std::optional<Waiting>> reads_;
  LogIndex read_through_{0};
  /// The newest chunks, without which a busy publisher would always be one commit ahead.
  std::deque<Waiting> newest_;
  std::size_t newest_bytes_{0};
};

}  // namespace warren::broker

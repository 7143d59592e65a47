#pragma once
// A stream on the node that leads it. It appends messages and delivers them to any number of
// readers, each from its own starting point. Reading removes nothing; the retention settings drop
// old segments.

#include <map>
#include <memory>
#include <vector>

#include "node/queues/queue/chunk_ring.h"
#include "node/queues/queue/held.h"
#include "node/queues/queue/producers.h"
#include "node/queues/queue/queue_settings.h"
#include "node/queues/queue/served_queue.h"
#include "node/queues/stream/consumer_groups.h"
#include "node/queues/stream/end_waiters.h"
#include "node/queues/stream/lent_readers.h"
#include "node/queues/stream/log_release.h"
#include "node/queues/stream/pack_intake.h"
#include "node/queues/stream/stream_follower.h"
#include "node/queues/stream/stream_index.h"
#include "node/queues/stream/stream_queries.h"
#include "node/queues/stream/stream_readers.h"
#include "node/queues/stream/stream_start.h"

namespace warren::broker {

/// The offset that clients see is the position minus one. Owner: the queue's thread. Pure.
/// Invariant: only committed messages are delivered.
class StreamQueue final : public ServedQueue {
 public:
  /// `index` belongs to this member's replica and advances as the group commits. `host`, `log` and
  /// `memory` outlive the queue.
  StreamQueue(metadata::QueueDef def, const QueueSettings& settings, QueueHost& host, QueueLog& log,
              std::shared_ptr<const StreamIndex> index, MemoryBudget& memory);

  // ---- QueueEndpoint, ServedQueue
  using ServedQueue::subscribe, ServedQueue::unsubscribe, ServedQueue::take_over;
  const metadata::QueueDef& def() const override { return def_; }
  void publish(PublishBatch& batch, std::span<const RecordRef> records) override;
  QueueError subscribe(ConsumerSpec spec, ConsumerSink& sink) override;
  void unsubscribe(HolderId holder) override { release_range(holder, holder + 1); }
  void resume(HolderId holder) override;
  void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) override;
  void request(HolderId holder, const LeaderRequest& request, const OnReply& done) override;
  /// Any kind of settlement only frees room in the reader's prefetch.
  void settle(HolderId holder, std::span<const Position> positions, Settle how,
              std::string_view headers = {}) override;
  void release_range(HolderId first, HolderId end) override;
  void purge(const PendingRequest& request,
             std::function<void(Asked<std::uint64_t>)> done) override;
  void ask_settled(std::function<void(Asked<bool>)> done) override { done({true, why_deposed()}); }
  void touched() override {}
  void set_paused(bool paused) override;
  QueueDepth depth() const override;
  QueueStats stats() const override;
  std::vector<ConsumerInfo> consumers_after(std::uint64_t& cursor, std::size_t most) const override;
  Peeked look(Position from, const std::function<void(const Delivery&)>& show) override;

  void pump() override;
  bool had_its_turn() const override { return readers_.budget().awaited(); }
  void on_timer() override;
  void on_durable(LogIndex up_to) override;
  void on_read(LogIndex entry, SplitBytes record, Result<void> result) override;
  void trim() override {
    guard([&] { readers_.cache().trim(); });
  }
  void apply_settings(QueueSettings settings) override;
  void close() override { closed_ = true; }
  void on_deleted() override;
  void on_deposed() override;
  bool take_over(std::vector<Holding> holdings, NodeReports reports) override;
  void expect_from(std::uint64_t member, std::uint64_t incarnation, std::uint64_t first) override {
    guard([&] { taken_.producers.expect(member, incarnation, first); });
  }

  void check_invariants() const;

 private:
  friend class StreamInspection;
  friend class StreamFollower;
  friend class StreamLoader;  // node/queues/contents

  using Reader = StreamReader;
  /// The state that detects duplicate publishes.
  struct Taken : StreamIndex::Repeats {
    PackIntake packs{};
  };
  /// The subscriptions of the stream protocol that read no messages, and the questions of readers.
  struct Requests {
    StreamQueries queries;
    ConsumerGroups groups;
    EndWaiters ends;
    bool wait() const { return !queries.empty() || groups.has_work() || !ends.empty(); }
  };
  struct Newest {
    Millis chunk_ms{0};
    std::uint64_t segment_bytes{0};
    Position live_end{0};        ///< from here on, all published messages have come from a restore
    LogIndex restored_entry{0};  ///< the last one with such messages
    std::uint64_t restored_bytes{0};  ///< of those that the index lacks until that is durable
    std::uint64_t uncommitted_restored(LogIndex durable) const {
      return durable < restored_entry ? restored_bytes : 0;
    }
  };
  /// The stream as it was when this node began to lead it.
  struct Opening {
    Millis wall_ms{0};
    Position first{0}, next{0};
  };
  /// The removals from the log that this leader has proposed.
  struct Removals {
    Position cut{0};
    LogRelease release;
  };
  /// The progress of look(), whose chunks may leave the cache between two calls.
  struct Look {
    Position from{0};
    LogIndex passed{0};
    ChunkSearch search{};
  };
  struct Waiting {
    LogIndex entry{0};
    PublishBatchRef batch;
  };

  void suspend_node(std::uint64_t member, HolderId first) override;
  void reclaim(std::uint64_t member, std::span<const Holding> holdings) override;
  void resume_node(std::uint64_t member, const Subscribers&) override { forget_node(member); }
  void forget_node(std::uint64_t member) override;
  void shrink_if_idle() override;
  void on_halt(const std::string& cause) override;
  /// Runs `work` within a fault boundary, unless the stream has ended.
  template <class Work>
  void run(Work&& work) const {
    if (!over()) guard(work);
  }
  void take(PublishBatch& batch, std::span<const RecordRef> records);
  QueueError add_reader(ConsumerSpec spec, ConsumerSink& sink);
  void take_request(HolderId holder, const LeaderRequest& request, const OnReply& done);
  Peeked look_at(Position from, const std::function<void(const Delivery&)>& show);
  void append(PublishBatch& batch, std::span<const RecordRef> records);
  /// Call before publishing ids are logged, for up to `coming` references.
  void keep_references(std::size_t coming);
  void log_chunk(Chunk chunk, CachedChunk kept, std::size_t bytes);
  bool follows() { return follower_ && follower_->follows(); }
  bool came_again(const PublishBatch& batch, std::span<const RecordRef> records) const;
  bool would_drop_live(const PublishBatch& batch, std::span<const RecordRef> records) const;
  void answer_at(LogIndex entry, PublishBatch& batch, std::span<const RecordRef> records);
  void place(Reader& reader, const StreamStart& start);
  void ask_log(LogIndex entry) {
    readers_.cache().request(entry, *index_, durable_, readers_.all().size());
  }
  void serve_requests();
  void serve_readers();
  Millis end_of_grace(std::uint64_t member) const;
  /// Finds a reader, whichever node serves it.
  const Reader* find_reader(HolderId holder) const;
  bool has_reached(const Reader& reader, Position end) const;
  void want_pump();
  void want_timer();
  Millis ms_until_too_old(const StreamIndex::Segment& segment) const;
  void drop_old();
  void end(QueueError why);
  /// Deleted, deposed or failed.
  bool over() const { return over_ != QueueError::none; }
  QueueError why_deposed() const override {
    return over_ == QueueError::home_down ? over_ : QueueError::none;
  }

  const metadata::QueueDef def_;
  StreamRetention retention_;
  std::optional<Millis> grace_ms_;  ///< as a policy sets it
  QueueHost& host_;
  QueueLog& log_;
  const std::shared_ptr<const StreamIndex> index_;
  const Opening opening_{host_.wall_ms(), index_->first(), index_->next()};
  Taken taken_;
  QueueCounters counters_;
  StreamReaders readers_;
  LentReaders lent_{readers_, counters_};
  Requests requests_;

  Position next_;  ///< the position of the next published message
  Newest newest_{.live_end = opening_.next};
  Removals removals_;
  Look look_;
  LogIndex last_{0}, durable_{0};
  ChunkRing<Waiting, 4> waiting_;

  bool paused_{false}, closed_{false}, is_pump_wanted_{false};
  QueueError over_{QueueError::none};  ///< gone: it is deleted; home_down: another member leads
  Millis idle_since_;
  std::unique_ptr<StreamFollower> follower_;  ///< may be null
};

}  // namespace warren::broker

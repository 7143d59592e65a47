#pragma once
// A stream whose group is a list in memory. The test decides when entries commit and when reads
// complete.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/queues/stream/stream_machine.h"
#include "node/queues/stream/stream_queue.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {

class StreamTest : public ::testing::Test {
 protected:
  class Log final : public QueueLog {
   public:
    bool replicated() const override { return true; }
    bool surely_leads() override { return !in_doubt; }
    bool takes(const PublishBatch&, std::span<const RecordRef>) override { return !refuses; }
    LogIndex append(std::string head, std::string_view tail, BlockRef) override {
      records.push_back(std::move(head.append(tail)));
      return records.size();
    }
    LogIndex append_lazy(std::string head) override { return append(std::move(head), {}, nullptr); }
    void read(LogIndex entry) override {
      reads.push_back(entry);
      ++read_count;
    }
    std::optional<LogIndex> releasable() const override {
      if (!stored_by_all) return std::nullopt;
      return std::min<LogIndex>(*stored_by_all, records.size());
    }
    void checkpoint(std::vector<std::pair<std::string, std::optional<std::string>>>, LogIndex,
                    std::vector<LogIndex>) override {}
    std::vector<std::string> records;  ///< of entries 1, 2, ...
    std::vector<LogIndex> reads;
    std::size_t read_count{0};
    std::optional<LogIndex> stored_by_all;  ///< nothing: the leadership is being passed on
    bool in_doubt{false}, refuses{false};
  };

  StreamTest() {
    def_.vhost = "/";
    def_.name = "s";
    def_.type = metadata::QueueType::stream;
    lead();
  }

  /// The next leader, which has what was committed.
  void lead() {
    if (queue_) queue_->on_deposed();
    log_.records.resize(committed_);
    queue_ = std::make_unique<StreamQueue>(def_, settings_, host_, log_, machine_.index(), budget_);
    EXPECT_TRUE(queue_->take_over());
  }
  void settings(StreamRetention retention) {
    settings_.retention = retention;
    queue_->apply_settings(settings_);
  }
  /// One chunk.
  void publish(const std::vector<std::string>& bodies) {
    std::vector<Message> messages;
    messages.reserve(bodies.size());
    for (const auto& body : bodies) messages.push_back({body});
    std::vector<RecordRef> refs;
    const auto batch = make_batch(publisher_, messages, ++sequence_, host_.clock.wall_ms(), refs);
    batch->expect();
    queue_->publish(*batch, refs);
    batch->answered();
  }
  /// As the queue of a delayed exchange sends it: alone, and with its place there.
  void publish_held_back(std::uint64_t position) {
    const MessageSource source{7, position, 1'000};
    const std::string body = std::to_string(position);
    const std::string_view props("\0\0", 2);
    const PublishBatchRef batch(new PublishBatch(&publisher_));
    batch->block = Block::make(record_bytes(0, 0, props.size(), body.size()) + sizeof source);
    batch->first_seq = ++sequence_;
    batch->count = 1;
    RecordHeader header{};
    header.body_size = static_cast<std::uint32_t>(body.size());
    std::memcpy(append_record(*batch->block, header, "", "", props), body.data(), body.size());
    append_source(*batch->block, batch->block->data(), source);
    batch->expect();
    const RecordRef record{0, 0};
    queue_->publish(*batch, {&record, 1});
    batch->answered();
  }
  void commit() {
    for (; committed_ < log_.records.size(); ++committed_)
      machine_.apply({committed_ + 1, 1, raft::Slice::of(log_.records[committed_])});
    queue_->on_durable(committed_);
  }
  /// Until nothing moves.
  void run() {
    for (int i = 0; i < 10'000; ++i) {
      const auto before = std::pair(log_.records.size(), host_.pumps_wanted);
      commit();
      queue_->pump();
      for (const LogIndex entry : std::exchange(log_.reads, {}))
        queue_->on_read(entry, Block::copy_of(log_.records[entry - 1]), {});
      if (host_.timer != 0 && host_.timer <= host_.clock.steady_ms() + 1) {
        host_.timer = 0;
        host_.clock.advance(1);
        queue_->on_timer();
      }
      if (before == std::pair(log_.records.size(), host_.pumps_wanted) && log_.reads.empty()) break;
    }
    queue_->check_invariants();
  }
  ConsumerSpec spec(HolderId holder, FieldValue from, std::uint32_t prefetch = 1000) {
    ConsumerSpec out;
    out.holder = holder;
    out.prefetch = prefetch;
    out.arguments.set("x-stream-offset", std::move(from));
    return out;
  }
  std::vector<std::string> read(FieldValue from) {
    FakeSink sink;
    const HolderId holder = ++holder_;
    EXPECT_EQ(queue_->subscribe(spec(holder, std::move(from)), sink), QueueError::none);
    run();
    queue_->unsubscribe(holder);
    return sink.bodies();
  }

  metadata::QueueDef def_;
  QueueSettings settings_;
  MemoryBudget budget_;
  FakeHost host_;
  Log log_;
  StreamMachine machine_{[](const Error& error) { ADD_FAILURE() << error.text; }};
  std::size_t committed_{0};
  std::unique_ptr<StreamQueue> queue_;
  FakePublisher publisher_;
  std::uint64_t sequence_{0};
  HolderId holder_{100};
};

}  // namespace warren::broker::test

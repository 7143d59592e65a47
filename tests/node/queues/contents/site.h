#pragma once
// One queue or stream with its copy, and a log in memory whose commits the test decides.

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/queues/contents/copy_contents.h"
#include "node/queues/contents/slice_loader.h"
#include "node/queues/contents/slice_reader.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/stream/stream_queue.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {

inline ReadOutcome read_slice(ContentsSource& source, const ReadRequest& request) {
  SliceReader reader(request);
  auto step = reader.step(source);
  while (step && *step == ContentsStep::more) step = reader.step(source);
  EXPECT_TRUE(step && *step == ContentsStep::done);
  return reader.finish();
}

inline Bodies bodies_of(const std::string& bytes) {
  Bodies bodies;
  const auto slice = decode_slice(bytes);
  EXPECT_TRUE(slice);
  if (slice)
    for (SliceWalk walk(*slice); !walk.at_end(); walk.advance())
      bodies.emplace_back(walk.message().body());
  return bodies;
}

class Site final : private QueueLog {
 public:
  explicit Site(metadata::QueueType type = metadata::QueueType::quorum, QueueSettings settings = {})
      : settings_(std::move(settings)) {
    def_.type = type;
    def_.delays = settings_.delays;
    machine_.declare(type);
    lead();
  }

  /// Another leader takes over, and the records that were not committed are lost.
  void lead(const NodeReports& reports = {}) {
    if (queue) queue->on_deposed();
    records.resize(committed_);
    ++term_;
    if (is_stream())
      queue =
          std::make_unique<StreamQueue>(def_, settings_, host, log(), machine_.stream(), budget_);
    else
      queue = std::make_unique<Queue>(def_, settings_, host, log(),
                                      machine_.queue().lead(term_, committed_), budget_, options_);
    while (!queue->take_over({}, reports)) {
    }
  }
  void apply_settings(const QueueSettings& settings) {
    queue->apply_settings(settings_ = settings);
  }
  /// Commits the next record only.
  void commit_one() {
    const raft::Slice body = raft::Slice::of(records.at(committed_++));
    do machine_.apply({committed_, term_, body});
    while (machine_.unfinished());
    queue->on_durable(committed_);
  }
  /// Turns until nothing moves.
  void run() {
    do {
      host.pumps_wanted = 0;
      queue->pump();
      while (committed_ < records.size()) commit_one();
      for (const LogIndex index : std::exchange(reads_, {}))
        queue->on_read(index, Block::copy_of(records[index - 1]), {});
    } while (host.pumps_wanted != 0);
    if (!is_stream()) static_cast<Queue&>(*queue).check_invariants();
  }
  void advance(Millis by) {
    host.clock.advance(by);
    queue->on_timer();
    run();
  }

  void publish(const std::vector<Message>& messages) {
    std::vector<RecordRef> refs;
    const auto batch = make_batch(publisher_, messages, 0, host.clock.wall_ms(), refs);
    queue->publish(*batch, refs);
    run();
  }
  /// A consumer that takes `room` messages and holds them.
  FakeSink& consume(std::int64_t room = 1'000'000) {
    FakeSink& sink = *sinks_.emplace_back(std::make_unique<FakeSink>());
    sink.room = room;
    ConsumerSpec spec;
    spec.holder = sinks_.size();
    if (is_stream()) spec.arguments.set("x-stream-offset", FieldValue(std::string("first")));
    EXPECT_EQ(queue->subscribe(std::move(spec), sink), QueueError::none);
    run();
    return sink;
  }
  /// For the last consumer.
  void settle(const std::vector<Position>& positions, Settle how = Settle::ack) {
    queue->settle(sinks_.size(), positions, how);
    run();
  }

  std::unique_ptr<ContentsSource> contents() {
    return copy_contents(machine_, is_stream(), [this](raft::Index index) {
      return Result<raft::Slice>(raft::Slice::of(records.at(index - 1)));
    });
  }
  ReadOutcome slice(const ReadRequest& request = {}) { return read_slice(*contents(), request); }
  Bodies bodies() { return bodies_of(slice().slice); }

  /// Appends the slice's records, and leaves them uncommitted. `bytes` outlives the loader.
  std::unique_ptr<SliceLoader> begin_load(const std::string& bytes, bool mirror = false,
                                          std::uint64_t source = 1) {
    LoadRequest request{source, mirror, std::nullopt};
    if (!bytes.empty()) request.slice = *decode_slice(bytes);
    auto loader = *SliceLoader::make(*queue, std::move(request));
    for (auto step = loader->step(contents().get()); step && *step == ContentsStep::more;)
      step = loader->step(contents().get());
    return loader;
  }
  Result<LoadOutcome> load(const std::string& bytes, bool mirror = false,
                           std::uint64_t source = 1) {
    const auto loader = begin_load(bytes, mirror, source);
    run();
    const auto step = loader->step(contents().get());
    if (!step) return step.error();
    EXPECT_EQ(*step, ContentsStep::done);
    return loader->outcome();
  }
  /// Follows `source` until it is in step, and returns how many slices that took.
  Result<int> follow(Site& source) {
    const auto known = load("", true);
    if (!known) return known.error();
    ReadRequest request{.from = known->next, .mirror = true};
    for (int slices = 1;; ++slices) {
      const ReadOutcome read = source.slice(request);
      if (const auto loaded = load(read.slice, true); !loaded) return loaded.error();
      if (!read.more && read.live_next == 0) return slices;
      request.from = read.next;
      request.live_from = std::max<Position>(1, read.live_next);
    }
  }

 private:
  QueueLog& log() { return *this; }
  bool is_stream() const { return def_.type == metadata::QueueType::stream; }
  bool replicated() const override { return true; }
  LogIndex append(std::string head, std::string_view tail, BlockRef) override {
    records.push_back(std::move(head.append(tail)));
    return records.size();
  }
  LogIndex append_lazy(std::string head) override { return append(std::move(head), {}, nullptr); }
  void read(LogIndex index) override { reads_.push_back(index); }
  void checkpoint(Ledger::Rows, LogIndex, std::vector<LogIndex>) override {}

  metadata::QueueDef def_;
  QueueSettings settings_;
  QueueOptions options_;
  MemoryBudget budget_;
  ReadingOwner owner_;
  queue_logs::CopyMachine machine_{7, options_, budget_, owner_};
  FakePublisher publisher_;
  std::vector<std::unique_ptr<FakeSink>> sinks_;
  std::vector<LogIndex> reads_;
  LogIndex committed_{0};
  raft::Term term_{0};

 public:
  FakeHost host;
  std::vector<std::string> records;  ///< of the entries 1, 2, ...
  std::unique_ptr<ServedQueue> queue;
};

}  // namespace warren::broker::test

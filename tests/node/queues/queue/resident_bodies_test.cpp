// Many queues share one budget for their bodies.
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

/// The log of a leader that can be without its lease.
class LeasedLog final : public QueueLog {
 public:
  explicit LeasedLog(QueueLog& log) : log_(log) {}
  bool replicated() const override { return true; }
  bool surely_leads() override { return has_lease; }
  LogIndex append(std::string head, std::string_view tail, BlockRef keep) override {
    return log_.append(std::move(head), tail, std::move(keep));
  }
  LogIndex append_lazy(std::string head) override { return log_.append_lazy(std::move(head)); }
  void read(LogIndex index) override { log_.read(index); }
  void checkpoint(std::vector<std::pair<std::string, std::optional<std::string>>> rows,
                  LogIndex covers, std::vector<LogIndex> live) override {
    log_.checkpoint(std::move(rows), covers, std::move(live));
  }

  bool has_lease{true};

 private:
  QueueLog& log_;
};

class ResidentBodiesTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kLimit = 4 << 20;
  /// Nine eighths for resident bodies, and a quarter for those that are loading.
  static constexpr std::size_t kBound = kLimit / 8 * 11;

  struct Member {
    FakeHost host;
    FakeLog log;
    LeasedLog leased{log};
    FakePages pages;
    FakeSink sink;
    std::unique_ptr<Queue> queue;
    bool answers_reads{true};
  };

  Member& add_queue(bool is_durable = true, const QueueSettings& settings = {}) {
    Member& member = members_.emplace_back();
    metadata::QueueDef def;
    def.durable = is_durable;
    member.host.scratch = &member.pages;
    member.queue = std::make_unique<Queue>(def, settings, member.host,
                                           is_durable ? &member.log : nullptr, budget_, options_);
    if (is_durable) member.queue->recovered();
    return member;
  }
  void publish(Member& member, std::size_t bytes, std::uint8_t priority = 0) {
    std::vector<RecordRef> refs;
    std::string body = std::to_string(++published_);
    body.resize(bytes, '.');
    const auto batch =
        make_batch(publisher_, {{body, true, priority}}, 0, member.host.wall_ms(), refs);
    batch->expect();
    member.queue->publish(*batch, refs);
    batch->answered();
    turn(member);
    budget_.relieve();
  }
  static void subscribe(Member& member, std::uint32_t prefetch) {
    ConsumerSpec spec;
    spec.holder = 1;
    spec.prefetch = prefetch;
    EXPECT_EQ(member.queue->subscribe(spec, member.sink), QueueError::none);
  }
  /// Returns whether anything was to be done.
  bool turn(Member& member) {
    const bool is_busy = member.log.durable != member.log.last || !member.pages.pending.empty() ||
                         member.host.pumps_wanted != 0;
    if (std::exchange(member.host.pumps_wanted, 0) != 0) member.queue->pump();
    budget_.relieve();
    if (member.log.durable != member.log.last) {
      member.log.sync(member.log.last);
      member.queue->on_durable(member.log.last);
    }
    while (!member.pages.pending.empty()) member.pages.answer_write(*member.queue, true);
    return is_busy;
  }
  /// All reads that were started arrive together, before any queue has its turn.
  void run() {
    for (int round = 0; round < 10'000; ++round) {
      bool is_busy = false;
      for (Member& member : members_) is_busy |= answer_reads(member);
      peak_ = std::max(peak_, budget_.used());
      for (Member& member : members_) is_busy |= turn(member);
      if (!is_busy) return;
    }
    FAIL() << "the queues never come to rest";
  }
  static bool answer_reads(Member& member) {
    if (!member.answers_reads) return false;
    const bool has_reads = !member.log.reads.empty() || !member.pages.reads.empty();
    for (const LogIndex index : std::exchange(member.log.reads, {}))
      member.queue->on_read(index, Block::copy_of(member.log.records.at(index)), {});
    for (std::size_t n = member.pages.reads.size(); n > 0; --n)
      member.pages.answer_read(*member.queue, 0);
    return has_reads;
  }
  void drain_backlogs(bool is_durable) {
    for (int n = 0; n < 300; ++n) add_queue(is_durable);
    for (int n = 0; n < 4; ++n)
      for (Member& member : members_) publish(member, 25'000);
    run();
    EXPECT_LE(budget_.used(), kBound);
    peak_ = 0;
    for (Member& member : members_) subscribe(member, 0);
    run();
    for (const Member& member : members_) {
      EXPECT_EQ(member.sink.positions(), (std::vector<Position>{1, 2, 3, 4}));
      member.queue->check_invariants();
    }
  }

  MemoryBudget budget_{kLimit};
  QueueOptions options_;
  FakePublisher publisher_;
  std::deque<Member> members_;
  std::size_t peak_{0};
  int published_{0};
};

TEST_F(ResidentBodiesTest, OneLargeBodyStaysInMemoryUntilTheLeaseReturns) {
  constexpr std::size_t kLarge = 5 << 20;
  for (int n = 0; n < 4; ++n) {
    Member& member = add_queue();
    member.queue = std::make_unique<Queue>(member.queue->def(), QueueSettings{}, member.host,
                                           &member.leased, budget_, options_);
    member.queue->recovered();
    publish(member, kLarge);
    member.leased.has_lease = false;
  }
  for (Member& member : members_) subscribe(member, 1);
  run();
  EXPECT_EQ(budget_.used() / kLarge, 1U);
  for (Member& member : members_) {
    EXPECT_TRUE(member.sink.got.empty());
    member.leased.has_lease = true;
    member.queue->on_durable(member.log.last);
  }
  run();
  for (const Member& member : members_) EXPECT_EQ(member.sink.got.size(), 1U);
}

TEST_F(ResidentBodiesTest, BacklogsAndUnacknowledgedBodiesOfManyQueuesStayWithinTheBound) {
  drain_backlogs(true);
  EXPECT_LE(peak_, kBound);
}

TEST_F(ResidentBodiesTest, TransientQueuesPageOutTheirFloorsToo) {
  drain_backlogs(false);
  EXPECT_LE(peak_, kBound);
}

TEST_F(ResidentBodiesTest, BodiesAboveTheLimitAreLoadedOneAtATime) {
  constexpr std::size_t kLarge = 5 << 20;
  for (int n = 0; n < 6; ++n) publish(add_queue(), kLarge);
  for (Member& member : members_) subscribe(member, 1);
  run();
  EXPECT_LT(peak_, 2 * kLarge);
  for (const Member& member : members_) EXPECT_EQ(member.sink.got.size(), 1U);
}

TEST_F(ResidentBodiesTest, TheQueueThatWasUsedLastKeepsItsBodies) {
  for (int n = 0; n < 20; ++n) publish(add_queue(), 500'000);
  EXPECT_EQ(members_.front().queue->stats().bytes_ram, 0U);
  EXPECT_NE(members_.back().queue->stats().bytes_ram, 0U);
}

TEST_F(ResidentBodiesTest, AGetIsAnsweredAlthoughTheExpiringHeadsDoNotFitTogether) {
  QueueSettings settings;
  settings.max_priority = 2;
  settings.message_ttl_ms = 60'000;
  Member& member = add_queue(true, settings);
  for (std::uint8_t priority = 0; priority <= 2; ++priority) publish(member, 5 << 20, priority);
  Position got = 0;
  member.queue->get(1, true, [&](const GetResult& result) { got = result.delivery->position; });
  run();
  EXPECT_EQ(got, 3U);
}

TEST_F(ResidentBodiesTest, AReadThatNeverEndsHoldsUpTheOthersOnlyForSeconds) {
  for (int n = 0; n < 2; ++n) publish(add_queue(), 5 << 20);
  members_.front().answers_reads = false;
  for (Member& member : members_) subscribe(member, 1);
  run();
  EXPECT_TRUE(members_.back().sink.got.empty());
  budget_.set_time(5'000);
  budget_.relieve();
  run();
  EXPECT_EQ(members_.back().sink.got.size(), 1U);
}

TEST_F(ResidentBodiesTest, AWaitingReadIsDroppedWithItsMessageOrItsQueue) {
  for (int n = 0; n < 4; ++n) publish(add_queue(n != 1), 5 << 20);
  run();
  for (Member& member : members_) {
    subscribe(member, 1);
    turn(member);
  }
  members_[1].queue->purge({}, [](Asked<std::uint64_t>) {});
  turn(members_[1]);
  members_[2].queue->on_deleted();
  members_[2].answers_reads = false;
  run();
  EXPECT_TRUE(members_[2].log.reads.empty());
  EXPECT_EQ(members_[3].sink.got.size(), 1U);
  EXPECT_EQ(budget_.loading_bytes(), 0U);
}

TEST_F(ResidentBodiesTest, ABodyStaysForAnOperatorWhoLooksAgain) {
  Member& member = add_queue();
  publish(member, 5 << 20);
  const auto look = [&] { return member.queue->look(1, [](const Delivery&) {}); };
  ASSERT_EQ(look(), Peeked::reading);
  run();
  EXPECT_EQ(look(), Peeked::shown);
  budget_.relieve();
  EXPECT_EQ(budget_.used(), 0U);
}

TEST_F(ResidentBodiesTest, ASmallBodyDoesNotWaitForAWholeLineOfLargeOnes) {
  budget_.set_limit(0);
  for (int n = 0; n < 10; ++n) publish(add_queue(), 2 << 20);
  publish(add_queue(), 100);
  run();
  for (Member& member : members_) {
    subscribe(member, 0);
    turn(member);
  }
  ASSERT_TRUE(members_.back().log.reads.empty() && members_.back().sink.got.empty());
  answer_reads(members_.front());
  turn(members_.front());
  EXPECT_EQ(members_.back().log.reads.size(), 1U);
  run();
  for (const Member& member : members_) EXPECT_EQ(member.sink.got.size(), 1U);
}

}  // namespace
}  // namespace warren::broker::test

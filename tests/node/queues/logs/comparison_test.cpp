// Three nodes compare many copies in simulated time.
#include <gtest/gtest.h>

#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <tuple>
#include <vector>

#include "node/message/message.h"
#include "node/queues/logs/content_comparison.h"
#include "node/queues/logs/state_comparison.h"
#include "node/queues/queue/log_codec.h"
#include "tests/cluster/replica/bench_nodes.h"

namespace warren::queue_logs {
namespace {

/// Node 1 leads all queues, and node 2 runs the comparisons.
class ComparisonTest : public ::testing::Test, public broker::CopyOwner {
 protected:
  using Uid = metadata::QueueUid;
  using enum DigestRequest::Kind;
  /// The queue, the verdict, and the position of the first differing message, if any.
  using Findings = std::set<std::tuple<Uid, CopyVerdict, std::uint64_t>>;
  static constexpr Millis kInterval = 60'000;

  struct Host final : ComparisonHost {
    Host(ComparisonTest& owner, int node) : test(owner), id(node) {}

    bool is_running() override { return true; }
    raft::NodeId self() override { return test.nodes.at(id).id; }
    const replica::ReplicaNode& replica() override { return test.nodes.replica(id); }
    const metadata::QueueDef* queue(Uid uid) override { return &test.defs.at(uid); }
    CopyMachine* copy(Uid uid) override {
      ++test.visits;
      return static_cast<CopyMachine*>(test.nodes.replica(id).machine(uid));
    }
    Uid next_copy(Uid after) override { return after < test.defs.size() ? after + 1 : 0; }
    const std::set<Uid>& uncompared() override { return changes.uncompared; }
    std::uint64_t large_digest(Uid uid, raft::Index index) override {
      if (++polls[index] < 3) return kDigestPending;
      return record_digest(index, [&](raft::Index at) { return replica().entry(uid, at); });
    }
    std::set<std::uint64_t> peers() override { return test.responding; }
    void ask(std::uint64_t peer, const DigestRequest& request, Answer done) override {
      ++test.requests[request.kind];
      after(0, [this, peer, request, done = std::move(done)] {
        if (test.without_ranges.contains(peer) && request.kind >= state_ranges) return done({});
        answer_digest_request(test.hosts.at(static_cast<int>(peer)), request, done);
      });
    }
    void after(Millis ms, std::function<void()> then) override {
      test.timers.emplace(test.now + ms, std::move(then));
    }
    std::int64_t processor_us() override { return test.visits * test.visit_ns / 1'000; }

    ComparisonTest& test;
    const int id;
    CopyChanges changes;
    std::map<raft::Index, int> polls;
  };

  void on_leadership(Uid, const replica::Leadership&) override {}
  void on_unreadable(const Error& error) override { ADD_FAILURE() << error.text; }
  void on_overruled(Uid) override {}

  void declare(Uid queues) {
    const raft::Config all = raft::make_config({raft::NodeId(1), raft::NodeId(2), raft::NodeId(3)});
    for (int id = 1; id <= 3; ++id) hosts[id] = std::make_shared<Host>(*this, id);
    for (Uid uid = 1; uid <= queues; ++uid) {
      defs[uid].uid = uid;
      defs[uid].replicas = {1, 2, 3};
      for (const auto& [id, host] : hosts)
        ASSERT_TRUE(nodes.replica(id).found(
            uid, all, std::make_unique<CopyMachine>(uid, options, budget, *this, &host->changes)));
      nodes.replica(1).nominate(uid);
    }
    nodes.run(3'000);
  }

  /// Each message gets its own entry. Returns the index of the last one.
  raft::Index publish(Uid uid, int messages, std::uint32_t body_size = 8) {
    broker::RecordHeader header{};
    header.props_size = 2;
    header.body_size = body_size;
    header.record_size = static_cast<std::uint32_t>(sizeof header) + 2 + body_size;
    header.expiration_ms = broker::kNoExpiration;
    std::string message(header.record_size, '\0');
    std::memcpy(message.data(), &header, sizeof header);
    replica::ReplicaNode& leader = nodes.replica(nodes.leader(uid));
    for (int n = 0; n < messages; ++n) {
      leader.propose(
          uid, leader.core(uid)->term(),
          {raft::Slice::of(broker::codec::encode_enqueue(++published[uid], 1, 0) + message)},
          [](const Result<raft::Index>&) {});
      nodes.settle();
    }
    nodes.run(300);
    return leader.core(uid)->log().last_index();
  }

  void lose_first_message(int node, Uid uid) {
    const raft::Core& core = *nodes.replica(node).core(uid);
    hosts.at(node)->copy(uid)->apply(
        {core.applied_index() + 1, core.term(),
         raft::Slice::of(broker::codec::encode_remove(broker::codec::Gone::settled, 0, {{1, 2}}))});
  }
  void change_entry(int node, Uid uid, raft::Index index) {
    storage::Store& store = *nodes.at(node).store;
    std::string row =
        store.get(storage::Keyspace::log, storage::log_key(uid, index))->value_or("?");
    row.back() ^= 1;
    storage::WriteBatch batch;
    batch.put(storage::Keyspace::log, storage::log_key(uid, index), row);
    ASSERT_TRUE(store.write(batch, storage::Durability::synced));
    nodes.run(7'000);  // An idle Raft group empties its cache.
  }

  void compare_states() {
    const auto note = [this](const metadata::QueueDef& def, CopyVerdict verdict) {
      found.emplace(def.uid, verdict, 0);
    };
    state_comparison.emplace(hosts.at(2), kInterval,
                             StateComparison::Links{[this](std::size_t count) { agreed += count; },
                                                    note, [] { return false; }});
  }
  void compare_contents() {
    content_comparison.emplace(
        hosts.at(2), kInterval,
        [this](const metadata::QueueDef& def, CopyVerdict verdict, ContentCursor entry) {
          found.emplace(def.uid, verdict, entry.position);
        });
  }
  void run(Millis ms) {
    const Millis end = now + ms;
    while (!timers.empty() && timers.begin()->first <= end) {
      const auto timer = timers.extract(timers.begin());
      const std::int64_t before = visits;
      now = timer.key();
      timer.mapped()();
      most_visits = std::max(most_visits, visits - before);
    }
    now = end;
  }
  std::uint64_t compared(Uid uid) { return hosts.at(2)->copy(uid)->comparison().equal_to.position; }

  broker::QueueOptions options;
  broker::MemoryBudget budget{1 << 20};
  std::map<int, std::shared_ptr<Host>> hosts;
  replica::testing::Nodes nodes{3};
  std::map<Uid, metadata::QueueDef> defs;
  std::map<Uid, broker::Position> published;
  std::set<std::uint64_t> responding{1, 3}, without_ranges;
  std::optional<StateComparison> state_comparison;
  std::optional<ContentComparison> content_comparison;
  std::multimap<Millis, std::function<void()>> timers;
  Millis now{0};
  std::int64_t visit_ns{1'000'000};  ///< so slow that every pause is the longest
  std::int64_t visits{0}, most_visits{0};
  std::map<DigestRequest::Kind, int> requests;
  std::size_t agreed{0};
  Findings found;
};

TEST_F(ComparisonTest, IdleQueuesTakeFewRequestsAndOnlyADifferingRangeIsExamined) {
  declare(4'500);
  publish(4'321, 2);
  compare_states();
  run(6'400);
  EXPECT_EQ(agreed, 4'500U);
  EXPECT_EQ(requests[state_ranges], 4);
  EXPECT_EQ(requests[states], 0);
  lose_first_message(2, 4'321);
  run(kInterval + 4'500 * 1'000 / 640);
  EXPECT_EQ(found, (Findings{{4'321, CopyVerdict::outvoted, 0}}));
  EXPECT_EQ(requests[states], 2);
  EXPECT_EQ(agreed, 8'999U);
  EXPECT_LE(most_visits, 128);
}

TEST_F(ComparisonTest, ADifferenceOnAnotherNodeMattersOnlyWithoutAMajority) {
  declare(40);
  publish(20, 2);
  lose_first_message(3, 20);
  compare_states();
  run(1'000);
  EXPECT_EQ(agreed, 40U);
  responding = {3};
  run(kInterval);
  EXPECT_EQ(found, (Findings{{20, CopyVerdict::undecided, 0}}));
}

TEST_F(ComparisonTest, AChangeInARestingCopyIsFoundInTheNextPass) {
  declare(1);
  CopyMachine& copy = *hosts.at(2)->copy(1);
  copy.on_rest();
  compare_states();
  run(1'000);
  ASSERT_EQ(agreed, 1U);
  ASSERT_EQ(copy.ledger(), nullptr);

  // The ledger changes without the knowledge of the copy.
  const raft::Core& core = *nodes.replica(2).core(1);
  copy.queue().apply(
      {core.applied_index(), core.term(), raft::Slice::of(broker::codec::encode_watermark(7))});
  (void)copy.ledger()->changed_rows();  // A copy rests only behind a checkpoint.
  copy.on_rest();
  ASSERT_EQ(copy.ledger(), nullptr);
  run(kInterval);
  EXPECT_EQ(found, (Findings{{1, CopyVerdict::outvoted, 0}}));
}

TEST_F(ComparisonTest, NodesThatAnswerNoRangesAreAskedForSingleDigests) {
  without_ranges = {1, 3};
  declare(200);
  publish(199, 2);
  change_entry(2, 5, publish(5, 640));
  lose_first_message(2, 199);
  compare_states();
  compare_contents();
  run(2'100);
  EXPECT_EQ(found, (Findings{{5, CopyVerdict::outvoted, 640}, {199, CopyVerdict::outvoted, 0}}));
  EXPECT_EQ(agreed, 199U);
}

TEST_F(ComparisonTest, AChangedMessageInABacklogIsFoundAtTheLeastPace) {
  declare(1);
  change_entry(2, 1, publish(1, 1'700) - 100);
  compare_contents();
  run(1'600 * 1'000 / 320);
  EXPECT_EQ(found, (Findings{{1, CopyVerdict::outvoted, 1'600}}));
  EXPECT_LE(requests[entries], 2 * 17);
  run(3 * kInterval);
  EXPECT_EQ(requests[entry_ranges], 2 * 6) << "the differing range is not read again";
}

TEST_F(ComparisonTest, ThePaceFollowsTheProcessorTime) {
  declare(1);
  publish(1, 12 * 272);
  compare_contents();
  visit_ns = 1'000;
  run(1'400);
  EXPECT_EQ(compared(1), 3 * 272U);
  visit_ns = 100;
  run(1'400);
  EXPECT_EQ(compared(1), 12 * 272U);
}

TEST_F(ComparisonTest, QueuesWithoutNewMessagesAreNotVisited) {
  declare(300);
  for (Uid uid = 1; uid <= 300; uid += 2) publish(uid, 1);
  compare_contents();
  run(1'000);
  EXPECT_EQ(compared(299), 1U);
  visits = 0;
  run(3 * kInterval);
  EXPECT_EQ(visits, 0);
  change_entry(2, 7, publish(7, 1));
  run(kInterval);
  EXPECT_EQ(found, (Findings{{7, CopyVerdict::outvoted, 2}}));
}

TEST_F(ComparisonTest, EntriesOfAllSizesAreComparedAcrossRequests) {
  declare(3);
  publish(1, 3, 500'000);
  publish(2, 6, 500'000);
  publish(3, 2);
  publish(3, 1, 1'100'000);
  publish(3, 2);
  change_entry(2, 3, publish(3, 1, 1'100'000));
  compare_contents();
  run(2'000);
  EXPECT_EQ(compared(1), 3U);
  EXPECT_EQ(compared(2), 6U);
  EXPECT_EQ(found, (Findings{{3, CopyVerdict::outvoted, 6}}));
}

TEST_F(ComparisonTest, MalformedAndExcessiveRangesGetNoHash) {
  declare(2);
  const auto answer = [this](DigestRequest::Kind kind, NumberLists lists) {
    NumberLists result;
    answer_digest_request(hosts.at(1), {kind, std::move(lists)},
                          [&](NumberLists hashes) { result = std::move(hashes); });
    return result;
  };
  const NumberLists none(1), unknown(1, NumberList{0});
  EXPECT_EQ(answer(state_ranges, {{1, UINT64_MAX}}), none);
  EXPECT_EQ(answer(state_ranges, {{1, 0}}), none);
  EXPECT_EQ(answer(state_ranges, {{1, 1, 2}}), none);
  EXPECT_EQ(answer(state_ranges, {{1, 3}}), unknown);
  EXPECT_EQ(answer(entry_ranges, none), none);
  EXPECT_EQ(answer(entry_ranges, {{1, 99, 2}}), unknown);
  EXPECT_EQ(answer(entries, none), none);
}

}  // namespace
}  // namespace warren::queue_logs

// A stream that follows another broker: its outbox, and the translation of offsets.

#include <map>

#include "node/queues/logs/lost_messages.h"
#include "tests/node/queues/stream/stream_fixture.h"

namespace warren::broker::test {
namespace {

class StreamFollowerTest : public StreamTest {
 protected:
  StreamFollowerTest() {
    StreamFollower::of(*queue_).watch_migration([] { return true; });
    EXPECT_TRUE(take({FollowStep::Kind::begin, 7}, 0));
  }
  Result<LogIndex> take(const FollowStep& step, std::uint64_t version) {
    return StreamFollower::of(*queue_).take(step, {}, version);
  }
};

TEST_F(StreamFollowerTest, TheNextLeaderAppendsTheRestOfTheOutboxWhenTheMigrationIsOver) {
  publish({"a", "b"});
  publish({"c"});
  EXPECT_TRUE(read(FieldValue("first")).empty());
  EXPECT_EQ(machine_.live_from(), 2U);
  EXPECT_TRUE(take({FollowStep::Kind::copy, 1}, 1));
  EXPECT_FALSE(take({FollowStep::Kind::copy, 1}, 1));
  commit();
  lead();
  publish({"d"});
  run();
  publish({"e"});
  EXPECT_EQ(read(FieldValue("first")), (std::vector<std::string>{"b", "c", "d", "e"}));
  EXPECT_FALSE(machine_.index()->follow().state().follows);
}

TEST_F(StreamFollowerTest, AMigrationLosesNoPublisherReference) {
  constexpr std::size_t kReferences = TrackedNumbers::kMost + 200;
  ASSERT_TRUE(take({.kind = FollowStep::Kind::begin, .number = 7, .ms = 1}, 0));
  for (std::size_t n = 0; n < kReferences; ++n) {
    FollowStep step{FollowStep::Kind::publisher, 5};
    step.name = std::to_string(n);
    ASSERT_TRUE(take(step, n + 2));
    if (n % 50 == 0) commit();
  }
  commit();
  for (std::size_t n = 0; n < kReferences; ++n)
    ASSERT_EQ(machine_.index()->sequences().find(std::to_string(n)), 5U) << n;
}

TEST_F(StreamFollowerTest, ACheckpointKeepsTheOutbox) {
  publish({"a", "b"});
  commit();
  StreamIndex restored;
  for (const auto& [key, value] : machine_.index()->changed_rows())
    ASSERT_TRUE(restored.restore(key, *value));
  EXPECT_TRUE(restored.follow().state().follows);
  EXPECT_EQ(restored.follow().waiting(), 2U);
  EXPECT_EQ(restored.follow().outbox().first_entry(), 2U);
}

TEST_F(StreamFollowerTest, ARepairDoesNotTakeALostEntryOfTheOutboxForEmpty) {
  ASSERT_TRUE(take({FollowStep::Kind::end}, 0));
  publish({"a"});
  ASSERT_TRUE(take({FollowStep::Kind::begin, 7}, 0));
  publish({"b", "c"});
  commit();
  const auto lost = queue_logs::lost_in_stream(
      *machine_.index(), std::vector<raft::Index>{committed_}, [this](raft::Index entry) {
        return Result<raft::Slice>(raft::Slice::of(log_.records[entry - 1]));
      });
  ASSERT_EQ(lost.size(), 1U);
  EXPECT_FALSE(lost.front().count);
}

TEST(FollowStateTest, ATranslatedOffsetSkipsNoMessageWhenTheOrdersDiffer) {
  constexpr Position kOwn = 300;
  FollowState state;
  state.apply({.kind = FollowStep::Kind::begin, .number = 7, .here_first = kOwn + 1});
  std::map<Position, Position> places;
  for (Position old = 1; old <= 2 * kOwn; ++old) {
    places[old] = old % 2 == 1 ? (old + 1) / 2 : kOwn + old / 2;
    state.apply({FollowStep::Kind::copy, old % 2, 1, old, places[old]});
  }
  EXPECT_EQ(state.spans.size(), FollowState::kSpansMax);
  for (std::uint64_t offset = 0; offset < 2 * kOwn; ++offset) {
    const auto here = state.offset_here(offset), there = state.offset_on_old(offset);
    for (const auto& [old, own] : places) {
      ASSERT_TRUE(old - 1 <= offset || here < own - 1);
      ASSERT_TRUE(own - 1 <= offset || there < old - 1);
    }
  }
  EXPECT_EQ(state.offset_here(2 * kOwn - 1), 2 * kOwn - 1);
  EXPECT_EQ(state.offset_on_old(2 * kOwn - 1), 2 * kOwn - 1);
}

}  // namespace
}  // namespace warren::broker::test

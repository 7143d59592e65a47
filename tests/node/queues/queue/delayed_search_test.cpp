// Delayed messages are listed, cancelled and released.
#include "node/queues/queue/delays/delayed_search.h"

#include "base/prng.h"
#include "node/message/copy_record.h"
#include "node/message/properties.h"
#include "tests/node/queues/queue/queue_fixture.h"

namespace warren::broker::test {
namespace {

TEST(DelayIndexTest, KeepsTheOrderOfASetAndGivesItsMemoryBack) {
  Prng prng(1);
  DelayIndex index;
  std::set<DelayPlace> model;
  const auto any_place = [&](Position p) {
    return DelayPlace(static_cast<DelayStage>(prng.below(3)), prng.between(0, 5'000), p);
  };
  for (Position p = 1; p <= 30'000; ++p) {
    index.insert({*model.insert(any_place(p)).first});
    const auto gone = prng.chance(1, 2) ? model.begin() : model.lower_bound(any_place(0));
    if (p % 3 != 0 || gone == model.end()) continue;
    ASSERT_TRUE(index.take(*gone).place == *gone);
    ASSERT_FALSE(index.contains(*gone));
    model.erase(gone);
  }
  EXPECT_LT(index.memory_bytes(), model.size() * 28);
  DelayPlace from;
  for (const DelayPlace& place : model) {
    ASSERT_TRUE(index.entries_from(from).front().place == place);
    from = place.successor();
  }
  EXPECT_TRUE(index.entries_from(from).empty());
  for (const DelayPlace& place : model) index.take(place);
  EXPECT_EQ(index.memory_bytes(), 0U);
}

class DelayedSearchTest : public QueueTest {
 protected:
  static constexpr Millis kHour = 3'600'000;

  DelayedSearchTest() {
    def_.type = metadata::QueueType::quorum;
    def_.level = metadata::CompatLevel::v4_3;
    def_.delays = settings_.delays = true;
    options_.resident_bytes_min = 0;
    make(durable, settings_);
  }
  /// The id is also the body.
  void delay(const std::string& id, Millis ms = kHour, std::uint8_t key = 0) {
    std::vector<RecordRef> refs;
    const auto batch = make_batch(publisher_, {{id, true, key, static_cast<std::uint64_t>(ms)}}, 0,
                                  host_.wall_ms(), refs);
    amqp::BasicProperties properties;
    properties.message_id = id;
    const std::string props = amqp::encode_properties(properties);
    batch->block = copy_record(MessageView(batch->block->data()), {.props = props});
    queue_->publish(*batch, refs);
    run();
  }
  /// Leaves the last changes uncommitted.
  DelayedSearch::Outcome search(DelayedSearch::Request request) {
    DelayedSearch work(std::move(request));
    for (auto step = work.step(*queue_); step != DelayedSearch::Step::done;
         step = work.step(*queue_))
      if (step == DelayedSearch::Step::waits) run();
    next_ = work.next();
    return work.outcome();
  }
  DelayedSearch::Outcome cancel(const std::string& id) {
    return search({DelayedAction::cancel, {id}});
  }
  Bodies listed(DelayedSearch::Request request = {}) {
    Bodies ids;
    request.show = [&](DelayPlace, const MessageView& m) { ids.push_back(message_id_of(m)); };
    search(std::move(request));
    return ids;
  }
  Bodies routed(bool accepted = true) {
    run();
    Bodies out;
    for (const auto& kept : std::exchange(host_.kept, {})) {
      out.push_back(kept.body);
      answer_delayed(kept.position, accepted);
    }
    run();
    return out;
  }

  std::optional<DelayPlace> next_;
};

TEST_F(DelayedSearchTest, PagesFollowTheDueTimesAcrossARestart) {
  for (const int hours : {3, 1, 4, 2}) delay(std::to_string(hours), hours * kHour);
  EXPECT_EQ(listed({.limit = 2}), (Bodies{"1", "2"}));
  restart();
  EXPECT_EQ(listed({.from = next_.value(), .limit = 2}), (Bodies{"3", "4"}));
  EXPECT_FALSE(next_);
}

TEST_F(DelayedSearchTest, EveryMessageOfAnIdIsCancelledForGood) {
  const std::string odd("\0\xff\n", 3);
  for (const std::string& id : Bodies{odd, "stays", odd}) delay(id);
  EXPECT_EQ(cancel(odd).handled, 2U);
  EXPECT_EQ(queue_->stats().ready_bytes, 5U);
  EXPECT_EQ(queue_->stats().persistent, 1U);
  EXPECT_EQ(queue_->stats().account.removed, 2U);
  run();
  crash();
  EXPECT_TRUE(cancel(odd).found_ids.empty());
  advance(kHour);
  EXPECT_EQ(routed(), Bodies{"stays"});
  EXPECT_EQ(listed(), Bodies{});
}

TEST_F(DelayedSearchTest, AnotherIdWithTheSameHashStays) {
  std::map<std::uint32_t, std::string> seen;
  std::string id = "0";
  while (seen.emplace(hash_of_message_id(id), id).second) id = std::to_string(seen.size());
  delay(id);
  EXPECT_EQ(cancel(seen.at(hash_of_message_id(id))).handled, 0U);
  EXPECT_EQ(listed(), Bodies{id});
}

TEST_F(DelayedSearchTest, CancellingAllSparesLaterMessages) {
  publish(std::vector<Message>(3'000, {"m", true, 0, kHour}));
  const Position until = queue_->next_position();
  delay("later", 2 * kHour);
  EXPECT_EQ(search({.action = DelayedAction::cancel, .until = until}).handled, 3'000U);
  run();
  EXPECT_EQ(listed(), Bodies{"later"});
}

TEST_F(DelayedSearchTest, ItIsTooLateForAMessageThatAQueueHasRefused) {
  delay("a", 10);
  advance(10);
  EXPECT_EQ(routed(false), Bodies{"a"});
  EXPECT_EQ(cancel("a").too_late, 1U);
  advance(1'000);
  EXPECT_EQ(routed(), Bodies{"a"});
}

TEST_F(DelayedSearchTest, ItIsTooLateForAMessageThatALeaderWithAFasterClockHasSent) {
  delay("sent");
  advance(kHour);
  ASSERT_EQ(std::exchange(host_.kept, {}).size(), 1U);
  host_.clock.jump_wall(-3'000);
  crash();
  EXPECT_EQ(cancel("sent").too_late, 1U);
  delay("new", 1'000);
  EXPECT_EQ(cancel("new").handled, 1U);
}

TEST_F(DelayedSearchTest, ItIsTooLateOnAPromotedStandbyForAMessageThatThePrimaryMayHaveSent) {
  delay("soon");
  delay("later", 2 * kHour);
  settings_.passive = true;
  crash();
  advance(kHour - 3'000);
  settings_.passive = false;
  queue_->apply_settings(settings_);
  run();
  EXPECT_EQ(cancel("soon").too_late, 1U);
  EXPECT_EQ(cancel("later").handled, 1U);
}

TEST_F(DelayedSearchTest, AReleasedMessageLeavesOnlyAfterTheCommit) {
  delay("a");
  EXPECT_EQ(search({DelayedAction::release}).handled, 1U);
  for (int turn = 0; turn < 3; ++turn) {
    queue_->pump();
    answer_reads();
  }
  EXPECT_TRUE(host_.kept.empty());
  host_.pumps_wanted = 0;
  sync();
  EXPECT_EQ(host_.pumps_wanted, 1);
  EXPECT_EQ(routed(), Bodies{"a"});
}

TEST_F(DelayedSearchTest, AReleaseSurvivesACheckpointAndARestart) {
  for (const int hours : {3, 1, 2}) delay(std::to_string(hours), hours * kHour);
  search({DelayedAction::release, {"2", "3"}});
  EXPECT_EQ(routed(false), (Bodies{"2", "3"}));
  checkpoint();
  crash();
  EXPECT_EQ(cancel("3").too_late, 1U);
  EXPECT_EQ(routed(), (Bodies{"2", "3"}));
  EXPECT_EQ(listed(), Bodies{"1"});
}

TEST_F(DelayedSearchTest, CancellingFreesOnlyTheDeduplicationKeysOfWaitingMessages) {
  settings_.deduplicates = true;
  settings_.remembers = 10;
  make(durable, settings_);
  delay("routed", 0, 1);
  delay("cancelled", kHour, 2);
  EXPECT_EQ(routed(), Bodies{"routed"});
  EXPECT_EQ(search({DelayedAction::cancel}).handled, 1U);
  delay("duplicate", 0, 1);
  delay("again", 0, 2);
  EXPECT_EQ(routed(), Bodies{"again"});
}

}  // namespace
}  // namespace warren::broker::test

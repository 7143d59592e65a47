// Stream readers and retention.

#include "node/message/properties.h"
#include "node/queues/stream/entry_pack.h"
#include "node/queues/stream/offset_origin.h"
#include "tests/node/queues/stream/stream_fixture.h"

namespace warren::broker::test {
namespace {

using Bodies = std::vector<std::string>;

TEST_F(StreamTest, reading_removes_nothing) {
  publish({"a", "b"});
  publish({"c"});
  run();
  EXPECT_EQ(read("first"), (Bodies{"a", "b", "c"}));
  EXPECT_EQ(read("first"), (Bodies{"a", "b", "c"}));
  EXPECT_EQ(queue_->depth().ready, 3U);
}

TEST_F(StreamTest, ADeletionCountsTheMessagesThatAwaitTheirCommit) {
  publish({"a", "b"});
  EXPECT_EQ(queue_->depth().ready, 2U);
  EXPECT_EQ(queue_->stats().ready, 0U);
}

TEST_F(StreamTest, readers_begin_where_they_say) {
  host_.clock.advance(10'000'000);
  publish({"a", "b"});
  run();
  host_.clock.advance(60'000);
  const auto second = static_cast<std::uint64_t>(host_.clock.wall_ms() / 1000);
  publish({"c", "d"});
  run();
  host_.clock.advance(60'000);
  EXPECT_EQ(read("last"), (Bodies{"c", "d"}));
  EXPECT_EQ(read("next"), Bodies{});
  EXPECT_EQ(read(std::int64_t{1}), (Bodies{"b", "c", "d"}));
  EXPECT_EQ(read(std::int64_t{-5}), (Bodies{"a", "b", "c", "d"}));
  EXPECT_EQ(read(FieldTimestamp{second}), (Bodies{"c", "d"}));
  EXPECT_EQ(read(FieldTimestamp{second + 3600}), Bodies{});
  EXPECT_EQ(read("90s"), (Bodies{"c", "d"}));
  EXPECT_EQ(read("1h"), (Bodies{"a", "b", "c", "d"}));
}

/// The client read an exact clock, and then published; the node's was some milliseconds behind.
TEST_F(StreamTest, all_since_now_holds_what_comes_next) {
  host_.clock.advance(10'000'000 - host_.clock.wall_ms() % 1000 - 4);
  publish({"next"});
  run();
  const auto now = static_cast<std::uint64_t>(host_.clock.wall_ms() + 4) / 1000;
  EXPECT_EQ(read({FieldTimestamp{now}}), std::vector<std::string>{"next"});
}

TEST_F(StreamTest, a_reader_beyond_the_end_waits_for_its_message) {
  publish({"a"});
  run();
  FakeSink sink;
  ASSERT_EQ(queue_->subscribe(spec(1, std::int64_t{2}), sink), QueueError::none);
  publish({"b", "c"});
  run();
  EXPECT_EQ(sink.positions(), std::vector<Position>{3});
}

TEST_F(StreamTest, an_acknowledgement_gives_credit_in_any_order) {
  publish({"a", "b", "c", "d", "e"});
  FakeSink sink;
  ASSERT_EQ(queue_->subscribe(spec(1, "first", 3), sink), QueueError::none);
  run();
  EXPECT_EQ(sink.bodies(), (Bodies{"a", "b", "c"}));
  const std::vector<Position> third{3}, unknown{77};
  queue_->settle(1, third, Settle::ack);
  queue_->settle(1, unknown, Settle::ack);
  run();
  EXPECT_EQ(sink.bodies(), (Bodies{"a", "b", "c", "d"}));
}

TEST_F(StreamTest, whole_segments_go_and_never_the_last) {
  settings({-1, 3'000, 1'000});
  const std::string body(500, 'x');
  for (int i = 0; i < 40; ++i) publish({body});
  run();
  EXPECT_LE(machine_.index()->bytes(), 4'000U);
  EXPECT_GE(machine_.index()->messages(), 2U);
  EXPECT_EQ(read("first").size(), machine_.index()->messages());
  settings({-1, 0, 1'000});
  run();
  EXPECT_EQ(machine_.index()->segments().size(), 1U);
  EXPECT_GT(machine_.index()->messages(), 0U);
}

TEST_F(StreamTest, old_segments_go_by_age_without_new_messages) {
  settings({5'000, -1, 100});
  for (int i = 0; i < 5; ++i) publish({std::string(200, 'x')});
  run();
  EXPECT_EQ(machine_.index()->messages(), 5U);
  host_.clock.advance(6'000);
  queue_->on_timer();
  run();
  EXPECT_EQ(machine_.index()->messages(), 1U);
}

TEST_F(StreamTest, the_largest_age_drops_nothing) {
  for (const std::int64_t age : {*parse_max_age_ms("292471208Y"), std::int64_t{INT64_MAX}}) {
    settings({age, -1, 100});
    for (int i = 0; i < 5; ++i) publish({std::string(200, 'x')});
    run();
    host_.clock.advance(100'000);
    queue_->on_timer();
    run();
  }
  EXPECT_EQ(machine_.index()->messages(), 10U);
}

TEST_F(StreamTest, ChunksThatAllReadersHavePassedLeaveMemory) {
  FakeSink fast, slow;
  ASSERT_EQ(queue_->subscribe(spec(1, "next"), fast), QueueError::none);
  ASSERT_EQ(queue_->subscribe(spec(2, "next", 1), slow), QueueError::none);
  for (int i = 0; i < 10; ++i) publish({std::string(10'000, 'x')});
  run();
  EXPECT_GE(budget_.used(), 90'000U) << "they count towards the memory of all queues";
  queue_->unsubscribe(2);
  queue_->pump();
  EXPECT_EQ(fast.got.size(), 10U);
  EXPECT_EQ(budget_.used(), 0U);
}

TEST_F(StreamTest, AStreamKeepsLessWhileAllQueuesAreOverTheBudget) {
  budget_ = MemoryBudget(0);
  FakeSink slow;
  ASSERT_EQ(queue_->subscribe(spec(1, "next", 1), slow), QueueError::none);
  for (int i = 0; i < 40; ++i) publish({std::string(100'000, 'x')});
  EXPECT_LE(budget_.used(), 1U << 20);
  EXPECT_EQ(read("first").size(), 40U);
  queue_.reset();
  EXPECT_EQ(budget_.used(), 0U);
}

TEST_F(StreamTest, AnIdleStreamKeepsNoChunkAndItsReaderGoesOn) {
  FakeSink sink;
  ASSERT_EQ(queue_->subscribe(spec(1, "next", 1), sink), QueueError::none);
  publish({"a", "b", "c"});
  publish({"d"});
  ServedQueue& served = *queue_;
  for (Position p = 1; p <= 4; ++p) {
    run();
    for (int i = 0; i < 2; ++i) served.shrink_if_idle();
    EXPECT_EQ(budget_.used(), 0U);
    queue_->settle(1, {&p, 1}, Settle::ack);
  }
  EXPECT_EQ(sink.bodies(), (Bodies{"a", "b", "c", "d"}));
}

/// Each value against each message would be billions of comparisons.
TEST_F(StreamTest, many_filter_values_are_searched) {
  constexpr int kValues = 100'000;
  FieldArray values;
  for (int i = kValues; i > 0; --i) values.emplace_back(std::to_string(2 * i));
  FieldTable arguments;
  arguments.set("x-stream-filter", FieldValue(std::move(values)));
  const auto filter = parse_stream_filter(arguments);
  ASSERT_TRUE(filter);
  amqp::BasicProperties properties;
  properties.headers = FieldTable();
  for (int i = 1; i <= 2 * kValues; i += 5) {
    properties.headers->set("x-stream-filter-value", FieldValue(std::to_string(i)));
    ASSERT_EQ(filter->passes(amqp::encode_properties(properties)), i % 2 == 0) << i;
  }
}

TEST_F(StreamTest, a_reader_behind_goes_on_at_the_new_start) {
  settings({-1, -1, 100});
  for (int i = 0; i < 10; ++i) publish({std::string(200, static_cast<char>('a' + i))});
  FakeSink sink;
  ASSERT_EQ(queue_->subscribe(spec(1, "first", 1), sink), QueueError::none);
  run();
  settings({-1, 0, 100});
  run();
  const std::vector<Position> first{1};
  queue_->settle(1, first, Settle::ack);
  run();
  EXPECT_EQ(sink.positions(), (std::vector<Position>{1, 10}));
}

TEST_F(StreamTest, nothing_is_read_that_the_group_has_not) {
  FakeSink sink;
  ASSERT_EQ(queue_->subscribe(spec(1, "first"), sink), QueueError::none);
  publish({"a"});
  queue_->pump();
  EXPECT_TRUE(sink.got.empty());
  EXPECT_FALSE(publisher_.is_settled(1));
  log_.in_doubt = true;
  commit();
  queue_->pump();
  EXPECT_TRUE(sink.got.empty()) << "another member may lead";
  EXPECT_TRUE(publisher_.is_settled(1));
  log_.in_doubt = false;
  run();
  EXPECT_EQ(sink.bodies(), Bodies{"a"});
}

TEST_F(StreamTest, AReaderIsToldWhenItHasReachedTheEndOfTheMomentOfItsQuestion) {
  std::vector<std::pair<bool, QueueError>> answers;
  const auto ask = [&](HolderId holder) {
    queue_->request(holder, EndQuery{}, [&](const LeaderReply& got) {
      answers.emplace_back(got.is_at_end, got.error);
    });
    run();
  };
  publish({"a", "b"});
  run();
  FakeSink sink;
  sink.room = 1;
  ASSERT_EQ(queue_->subscribe(spec(1, "first"), sink), QueueError::none);
  ask(1);
  publish({"later"});
  run();
  EXPECT_TRUE(answers.empty());
  sink.room = 1;
  queue_->resume(1);
  run();
  EXPECT_EQ(sink.bodies(), (Bodies{"a", "b"}));
  ask(2);
  ask(1);
  queue_->unsubscribe(1);
  ASSERT_EQ(queue_->subscribe(spec(3, "first"), sink), QueueError::none);
  ask(3);
  lead();
  EXPECT_EQ(answers, (decltype(answers){{true, QueueError::none},
                                        {false, QueueError::unsupported},
                                        {false, QueueError::none},
                                        {false, QueueError::home_down}}));
}

TEST_F(StreamTest, the_next_leader_goes_on_with_the_same_numbers) {
  publish({"a", "b"});
  run();
  publish({"lost"});
  lead();
  publish({"c"});
  run();
  FakeSink sink;
  ASSERT_EQ(queue_->subscribe(spec(1, std::int64_t{2}), sink), QueueError::none);
  run();
  EXPECT_EQ(sink.bodies(), Bodies{"c"});
  EXPECT_EQ(sink.positions(), std::vector<Position>{3});
}

TEST_F(StreamTest, ALookNeedsNoReader) {
  publish({"a", "b"});
  publish({"c"});
  run();
  Bodies seen;
  const auto look = [&](Position from) {
    return queue_->look(from, [&](const Delivery& d) { seen.emplace_back(d.message.body()); });
  };
  EXPECT_EQ(look(2), Peeked::reading);
  run();
  for (const Position from : {1, 2, 3}) EXPECT_EQ(look(from), Peeked::shown);
  EXPECT_EQ(look(4), Peeked::none);
  EXPECT_EQ(seen, (Bodies{"a", "b", "c"}));
}

/// A new leader of the exchange's queue resends every message whose removal it has not seen.
TEST_F(StreamTest, a_delayed_message_comes_once) {
  publish_held_back(1);
  publish_held_back(1);
  run();
  lead();
  publish_held_back(1);
  publish_held_back(2);
  run();
  std::map<std::string, std::string> rows;
  for (auto& [key, value] : machine_.index()->changed_rows())
    if (value) rows[key] = *value;
  StreamIndex again;
  for (const auto& [key, value] : rows) ASSERT_TRUE(again.restore(key, value));
  EXPECT_EQ(again.repeats().transfers.encode(), machine_.index()->repeats().transfers.encode());
  EXPECT_EQ(read("first"), (Bodies{"1", "2"}));
  EXPECT_EQ(publisher_.settled.size(), 4U);
}

TEST_F(StreamTest, a_filter_is_applied_exactly) {
  StreamFilter filter{{"eu", "us"}, false};
  FieldTable headers;
  headers.set("x-stream-filter-value", FieldValue("eu"));
  amqp::BasicProperties properties;
  properties.headers = headers;
  EXPECT_TRUE(filter.passes(amqp::encode_properties(properties)));
  properties.headers->set("x-stream-filter-value", FieldValue("e"));
  EXPECT_FALSE(filter.passes(amqp::encode_properties(properties)));
  EXPECT_FALSE(filter.passes(amqp::encode_properties({})));
  filter.match_unfiltered = true;
  EXPECT_TRUE(filter.passes(amqp::encode_properties({})));
}

TEST_F(StreamTest, an_unreadable_start_is_refused_by_value) {
  FieldTable arguments;
  for (const FieldValue& bad : {FieldValue("bogus"), FieldValue("1w"), FieldValue(true)}) {
    arguments.set("x-stream-offset", bad);
    ASSERT_FALSE(parse_stream_start(arguments));
  }
  arguments.set("x-stream-offset", FieldValue("bogus"));
  EXPECT_NE(parse_stream_start(arguments).error().text.find("'bogus'"), std::string::npos);
}

/// A checkpoint plus the later records gives the same index as all records.
TEST_F(StreamTest, AnIndexComesBackFromItsRows) {
  settings({-1, 60'000, 2'000});
  for (int i = 0; i < 2'000; ++i) {
    host_.clock.advance(3);
    publish({std::string(100, 'x'), "y"});
    if (i % 300 == 299) run();
  }
  run();
  std::map<std::string, std::string> rows;
  for (auto& [key, value] : machine_.index()->changed_rows())
    if (value) rows[key] = *value;
  StreamIndex again;
  for (const auto& [key, value] : rows) ASSERT_TRUE(again.restore(key, value));
  ASSERT_TRUE(again.restored());
  again.check_invariants();
  const StreamIndex& was = *machine_.index();
  EXPECT_EQ(again.first(), was.first());
  EXPECT_EQ(again.next(), was.next());
  EXPECT_EQ(again.bytes(), was.bytes());
  EXPECT_EQ(again.segments().size(), was.segments().size());
  EXPECT_EQ(again.entry_for(was.next() - 5), was.entry_for(was.next() - 5));
}

/// 50 MB for 100 million messages, published one by one.
TEST(StreamIndexSize, HalfAByteForAMessage) {
  StreamIndex index;
  constexpr std::uint64_t kMessages = 1'000'000;
  for (std::uint64_t i = 1; i <= kMessages; ++i)
    index.add(i, Chunk{i, 1, static_cast<Millis>(i)}, 100);
  EXPECT_EQ(index.messages(), kMessages);
  EXPECT_LE(index.memory_bytes(), kMessages / 2);
}

TEST(StreamCodec, DamagedRecordsAreRefused) {
  Chunk chunk{7, 2, 1'000, true, {1, 2, 3}, 1};
  const std::string good = encode_chunk(chunk);
  ASSERT_TRUE(decode_chunk(good));
  EXPECT_EQ(decode_chunk(good)->end(), 9U);
  EXPECT_EQ(decode_chunk(good)->origin.sequence, 3U);
  for (std::size_t n = 0; n < good.size(); ++n) EXPECT_FALSE(decode_chunk(good.substr(0, n))) << n;
  std::string later = good;
  later[2] = 1;
  EXPECT_EQ(decode_chunk(later).error().code, Errc::unsupported);
  EXPECT_EQ(*decode_cut(encode_cut(9)), 9U);
  EXPECT_FALSE(decode_cut(encode_cut(0)));
}

class StreamTransferTest : public StreamTest {
 protected:
  /// Each body is the number of its transfer.
  void transfer(const std::vector<std::uint64_t>& numbers) {
    std::vector<Message> messages;
    messages.reserve(numbers.size());
    for (const std::uint64_t number : numbers) messages.push_back({std::to_string(number)});
    std::vector<RecordRef> records;
    const auto batch = make_batch(publisher_, messages, ++sequence_, 1'000, records);
    batch->terms = std::make_shared<PublishTerms>(PublishTerms{Transfer{7, 100, 100, {}, numbers}});
    batch->expect();
    queue_->publish(*batch, records);
    batch->answered();
  }
};

TEST_F(StreamTransferTest, EachTransferIsStoredOnceThroughChangesOfLeader) {
  transfer({1, 3});
  transfer({1});
  EXPECT_FALSE(publisher_.is_settled(sequence_)) << "the original is not committed";
  run();
  EXPECT_TRUE(publisher_.is_settled(sequence_));
  transfer({4});
  lead();
  transfer({1, 2, 3, 4});
  run();
  EXPECT_EQ(read("first"), (Bodies{"1", "3", "2", "4"}));
}

TEST_F(StreamTransferTest, ACheckpointKeepsTheReceipts) {
  transfer({1, 3});
  run();
  StreamIndex saved = *machine_.index(), restored;
  for (const auto& [key, value] : saved.changed_rows()) ASSERT_TRUE(restored.restore(key, *value));
  EXPECT_TRUE(restored.repeats().received.contains(7, {100, 3}));
  EXPECT_FALSE(restored.repeats().received.contains(7, {100, 2}));
}

class RepeatedOffsetTest : public StreamTest {
 protected:
  /// The node attaches, and sends its first request.
  void store(std::uint64_t node, std::uint64_t offset, std::string_view body) {
    queue_->expect_from(node, 1, 1);
    const PublishBatchRef batch(new PublishBatch(&publisher_));
    batch->block = make_carrier(kOffsetRequest, encode_offset({"reader", offset}), body, 0);
    batch->first_seq = ++sequence_;
    batch->count = 1;
    batch->origin = {node, 1, 1};
    batch->expect();
    const RecordRef record{0, 0};
    queue_->publish(*batch, {&record, 1});
    batch->answered();
    run();
    EXPECT_TRUE(publisher_.is_settled(sequence_));
    EXPECT_TRUE(publisher_.rejected[sequence_].empty());
  }
  std::uint64_t stored() { return machine_.index()->offsets().find("reader").value_or(0); }
};

TEST_F(RepeatedOffsetTest, ANewLeaderKeepsTheNewerOffset) {
  store(1, 10, kLogOrigin);
  store(2, 20, kLogOrigin);
  lead();
  store(1, 10, kLogOrigin);
  EXPECT_EQ(stored(), 20U);
  store(3, 5, kLogOrigin);
  EXPECT_EQ(stored(), 5U) << "a client may store a lower offset";
}

TEST_F(RepeatedOffsetTest, WithoutTheFlagTheSameLeaderKeepsTheNewerOffsetInTheOldFormat) {
  store(1, 10, "");
  store(2, 20, "");
  store(1, 10, "");
  EXPECT_EQ(log_.records,
            (Bodies{encode_tracking({"reader", 10}), encode_tracking({"reader", 20})}));
}

TEST_F(RepeatedOffsetTest, ATruncatedOriginIsRefused) {
  store(1, 10, kLogOrigin);
  const std::string good = log_.records.at(0);
  const std::string plain = encode_tracking({"reader", 10});
  ASSERT_TRUE(decode_offset_origin(good));
  EXPECT_EQ(decode_offset_origin(good)->record, plain);
  for (std::size_t n = 0; n < good.size() - plain.size() + 2; ++n)
    EXPECT_FALSE(decode_offset_origin(good.substr(0, n))) << n;
}

TEST_F(StreamTest, a_limit_that_came_while_nobody_led_needs_no_publish) {
  settings({.segment_bytes = 1});
  for (const char* body : {"a", "b", "c"}) publish({body});
  run();
  settings_.retention.max_length_bytes = 1;
  lead();
  run();
  EXPECT_EQ(read("first"), std::vector<std::string>{"c"});
}

}  // namespace
}  // namespace warren::broker::test

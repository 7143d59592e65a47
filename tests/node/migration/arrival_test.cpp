#include "node/migration/queues/arrival.h"

#include <gtest/gtest.h>

#include "node/message/message.h"
#include "node/message/properties.h"
#include "node/message/return_counts.h"

namespace warren::migration {
namespace {

class ArrivalTest : public ::testing::Test {
 protected:
  static constexpr Millis kNow = 1'700'000'000'000;

  void set_header(const char* name, FieldValue value) {
    if (!properties_.headers) properties_.headers.emplace();
    properties_.headers->set(name, std::move(value));
  }
  void set_death(std::int64_t count, Millis at) {
    FieldTable death;
    death.set("count", FieldValue(count));
    death.set("time", FieldValue(FieldTimestamp{static_cast<std::uint32_t>(at / 1000)}));
    set_header("x-death", FieldValue(FieldArray{FieldValue(std::move(death))}));
  }
  Result<void> add() {
    encoded_ = amqp::encode_properties(properties_);
    message_.properties = encoded_;
    return batch_.add(message_, rules_, kNow);
  }
  /// The message as the only record of a slice that begins at position 5.
  broker::MessageView convert() {
    batch_ = {};
    EXPECT_TRUE(add());
    bytes_ = batch_.encode(5);
    slice_ = broker::decode_slice(bytes_).value();
    return broker::MessageView(slice_.records.data());
  }
  Millis age() { return kNow - static_cast<Millis>(convert().timestamp_ms()); }

  shovel::Incoming message_{1, "orders", "eu.new", {}, "body", {}};
  amqp::BasicProperties properties_;
  ArrivalRules rules_;
  ArrivalBatch batch_;
  std::string encoded_, bytes_;
  broker::ContentsSlice slice_;
};

TEST_F(ArrivalTest, ADeadLetterNamesItsOriginalExchangeInItsHeaders) {
  const FieldValue returned(return_exchange("queue", "orders"));
  FieldTable death;
  death.set("exchange", returned);
  set_header("x-death", FieldValue(FieldArray{FieldValue(std::move(death))}));
  set_header("x-first-death-exchange", returned);
  const FieldTable headers = *amqp::decode_properties(convert().props())->headers;
  EXPECT_EQ(headers.find("x-first-death-exchange")->as_string(), "orders");
  EXPECT_EQ(headers.find("x-death")->as_array()->front().as_table()->find("exchange")->as_string(),
            "orders");
}

TEST_F(ArrivalTest, TheWaitForALoadDoesNotUseUpATimeToLive) {
  rules_.ttl_ms = 10;
  ASSERT_TRUE(add());
  batch_.restart_lifetimes(kNow + 50);
  bytes_ = batch_.encode(1);
  EXPECT_EQ(broker::MessageView(broker::decode_slice(bytes_)->records.data()).timestamp_ms(),
            std::uint64_t{kNow + 50});
}

TEST_F(ArrivalTest, ARecordKeepsTheRouteThePropertiesAndTheBody) {
  properties_.priority = 7;
  properties_.delivery_mode = 2;
  properties_.expiration = "9000";
  const broker::MessageView record = convert();
  EXPECT_EQ(record.exchange(), "orders");
  EXPECT_EQ(record.routing_key(), "eu.new");
  EXPECT_EQ(record.props(), encoded_);
  EXPECT_EQ(record.body(), "body");
  EXPECT_EQ(record.priority(), 7);
  EXPECT_EQ(record.expiration_ms(), 9000U);
  EXPECT_TRUE(record.persistent());
  EXPECT_EQ(slice_.delivered_below, 5U);
}

TEST_F(ArrivalTest, AReturnedMessageGetsItsExchangeBack) {
  for (const char* original : {"orders", ""}) {
    const std::string exchange = return_exchange("queue", original);
    message_.exchange = exchange;
    EXPECT_EQ(convert().exchange(), original);
  }
  EXPECT_NE(return_exchange("a", "orders"), return_exchange("b", "orders"));
  EXPECT_EQ(return_exchange("a", std::string(255, 'x')).size(), 255U);
}

TEST_F(ArrivalTest, OnlyARedeliveryOfAQuorumQueueTurnsItsHeaderIntoACount) {
  set_header("x-delivery-count", FieldValue(std::int64_t{3}));
  for (const bool redelivered : {false, true}) {
    message_.redelivered = redelivered;
    rules_.counts_deliveries = !redelivered;
    const broker::MessageView record = convert();
    EXPECT_EQ(record.props(), encoded_);
    EXPECT_TRUE(slice_.returned.empty());
  }
  rules_.counts_deliveries = true;
  EXPECT_EQ(convert().props().find("x-delivery-count"), std::string_view::npos);
  EXPECT_EQ(slice_.returned.at(0),
            (broker::ContentsSlice::Returned{5, broker::ReturnCounts{3, 0}.encode()}));
  EXPECT_EQ(slice_.delivered_below, 6U);
}

TEST_F(ArrivalTest, TheTimeToLiveContinuesOnlyFromAPlausibleTime) {
  rules_.ttl_ms = 60'000;
  for (const auto& [stamped, kept] : {std::pair(20'000, 20'000), {60'000, 0}, {-5, 0}}) {
    set_header("timestamp_in_ms", FieldValue(kNow - stamped));
    EXPECT_EQ(age(), kept) << stamped;
  }
  set_death(1, kNow - 10'000);
  EXPECT_EQ(age(), 9000) << "the second of the death counts from its end";
  set_death(2, kNow - 10'000);
  EXPECT_EQ(age(), 0) << "the time is that of the first death";
}

TEST_F(ArrivalTest, ARedeliveryCannotFollowAFreshMessageInOneBatch) {
  for (const bool redelivered : {true, true, false, false}) {
    message_.redelivered = redelivered;
    EXPECT_TRUE(batch_.takes(message_));
    EXPECT_TRUE(add());
  }
  message_.redelivered = true;
  EXPECT_FALSE(batch_.takes(message_));
}

TEST_F(ArrivalTest, AnOversizedOrMalformedMessageLeavesTheBatchUnchanged) {
  rules_.record_bytes_max = convert().record_size();
  EXPECT_TRUE(add());
  message_.body = "body!";
  EXPECT_EQ(add().error().code, Errc::exhausted);
  message_.properties = "\x80";
  EXPECT_EQ(batch_.add(message_, rules_, kNow).error().code, Errc::invalid_argument);
  EXPECT_EQ(batch_.count(), 2U);
  EXPECT_EQ(batch_.bytes(), 2 * rules_.record_bytes_max);
}

}  // namespace
}  // namespace warren::migration

// The algorithm `rabbitmq` of the hash exchanges. The expected values were recorded from RabbitMQ
// 4.2.5, from 3.10.8 and from Erlang's phash2.

#include <array>

#include "node/broker/routing/rabbitmq_hash.h"
#include "node/message/properties.h"
#include "router_fixture.h"

namespace warren::broker::routing {
namespace {

class HashRingTest : public RouterFixture {
 protected:
  /// Makes the exchange `x`, and binds the queues 0, 1, ... to it.
  void make(const char* type, int queues, FieldTable arguments = {},
            metadata::HashAlgorithm algorithm = metadata::HashAlgorithm::rabbitmq) {
    metadata::ExchangeDef def = exchange_def("x", type, std::move(arguments));
    def.hash_algorithm = algorithm;
    router.put_exchange(def, std::nullopt);
    for (int n = 0; n < queues; ++n) {
      queue(std::to_string(n));
      bind_at(static_cast<std::uint64_t>(n) + 1, std::to_string(n), "1");
    }
  }
  void bind_at(std::uint64_t rank, std::string name, std::string weight) {
    metadata::BindingDef def = binding("x", std::move(name), std::move(weight));
    def.rank = rank;
    router.bind(def);
  }
  std::string queues_of_customers() {
    std::string all;
    for (int n = 0; n < 60; ++n) all += route("x", "customer-" + std::to_string(n)).at(0);
    return all;
  }
  std::string queue_of(const amqp::BasicProperties& properties) {
    return route("x", "k", {}, {}, amqp::encode_properties(properties)).at(0);
  }
};

TEST_F(HashRingTest, KeysReachTheQueuesThatRabbitMqChooses) {
  make("x-consistent-hash", 4);
  EXPECT_EQ(queues_of_customers(), "232130013220210332233232120303311230230102011100122012300030");
}

TEST_F(HashRingTest, TheModulusIsThatOfRabbitMqAndCoversAllRoutingKeys) {
  make("x-modulus-hash", 4);
  EXPECT_EQ(queues_of_customers(), "213021022212302010211300003220133322131112030111300012131311");
  const std::array<std::string_view, 2> others{"def", "gh"}, empty{""};
  EXPECT_EQ(rabbitmq_hash::of_keys("abc", others), 97'356'285U);
  EXPECT_EQ(rabbitmq_hash::of_keys("", {}), 38'220'213U);
  EXPECT_EQ(rabbitmq_hash::of_keys("a", std::span(empty).first(1)), 8'559'055U);
}

TEST_F(HashRingTest, HeadersOfEachScalarTypeReachTheQueuesThatRabbitMqChooses) {
  make("x-consistent-hash", 40, table({{"hash-header", "h"}}));
  const std::pair<FieldValue, const char*> recorded[] = {
      {"abc", "10"},
      {"", "18"},
      {FieldValue(std::int32_t{0}), "32"},
      {FieldValue(std::int8_t{-5}), "2"},
      {FieldValue(std::int64_t{1'099'511'627'783}), "8"},
      {FieldValue(std::int64_t{-1'099'511'627'783}), "17"},
      {FieldValue(true), "34"},
      {FieldValue(false), "30"},
      {FieldValue(), "39"},
      {FieldValue(FieldTimestamp{1'577'836'800}), "1"}};
  for (const auto& [value, expected] : recorded)
    EXPECT_EQ(route("x", "k", table({{"other", "x"}, {"h", value}})), Names{expected});
  EXPECT_EQ(route("x", "k"), Names{"39"});
  EXPECT_EQ(route("x", "k", table({{"h", FieldValue(1.5)}})),
            Names{std::to_string(rabbitmq_hash::bucket_of(10'380'315, 40))});
}

TEST_F(HashRingTest, AHeaderReachesTheQueueThatRabbitMq310Chooses) {
  make("x-consistent-hash", 4, table({{"hash-header", "h"}}),
       metadata::HashAlgorithm::rabbitmq_3_10);
  std::string queues;
  for (int n = 0; n < 60; ++n)
    queues += route("x", "k", table({{"h", "customer-" + std::to_string(n)}})).at(0);
  EXPECT_EQ(queues, "301211111303221020332112122312113203332101321210123203223030");
}

TEST(TypedHeaderTest, EachTypeHasTheHashThatErlangGivesItsPair) {
  using namespace std::string_view_literals;
  const std::tuple<char, std::string_view, std::uint64_t> recorded[] = {
      {'S', "abc", 101'716'503},
      {'S', "", 116'351'706},
      {'x', "\1\2", 115'591'744},
      {'t', "\1", 32'030'443},
      {'t', "\0"sv, 54'145'719},
      {'V', "", 27'077'197},
      {'b', "\xFB", 100'886'737},
      {'B', "\xC8", 88'973'546},
      {'s', "\xFE\xD4", 38'839'696},
      {'u', "\xEA\x60", 88'181'421},
      {'I', "\0\0\0\7"sv, 119'448'178},
      {'I', "\xF8\0\0\0"sv, 65'405'468},
      {'I', "\x08\0\0\0"sv, 127'254'635},
      {'i', "\xEE\x6B\x28\0"sv, 106'834'589},
      {'l', "\0\0\0\0\0\0\0\0"sv, 132'219'589},
      {'l', "\0\0\1\0\0\0\0\7"sv, 36'155'448},
      {'l', "\x80\0\0\0\0\0\0\0"sv, 112'631'110},
      {'T', "\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xFF", 132'064'098},
      {'d', "\x3F\xF8\0\0\0\0\0\0"sv, 115'320'697},
      {'f', "\x3F\xC0\0\0"sv, 89'550'739},
      {'D', "\2\0\0\1\x3A"sv, 113'508'173},
      {'A', "", 86'211'673},
      {'A', "S\0\0\0\1aI\0\0\0\1"sv, 40'191'755},
      {'F', "\1kS\0\0\0\1v\1nF\0\0\0\0"sv, 45'425'403}};
  for (const auto& [tag, payload, expected] : recorded) {
    amqp::RawPair header;
    header.value.tag = tag;
    header.value.payload = payload;
    EXPECT_EQ(rabbitmq_hash::of_typed_header(header), expected) << tag;
  }
}

TEST_F(HashRingTest, AMessageIdReachesTheQueueThatRabbitMqChooses) {
  make("x-consistent-hash", 40, table({{"hash-property", "message_id"}}));
  amqp::BasicProperties properties;
  EXPECT_EQ(queue_of(properties), "39");
  properties.message_id = "";
  EXPECT_EQ(queue_of(properties), "18");
  properties.message_id = "550e8400-e29b-41d4-a716-446655440000";
  EXPECT_EQ(queue_of(properties), "20");
}

TEST_F(HashRingTest, ATimestampReachesTheQueueThatRabbitMqChooses) {
  make("x-consistent-hash", 40, table({{"hash-property", "timestamp"}}));
  amqp::BasicProperties properties;
  properties.timestamp = 1'700'000'000;
  EXPECT_EQ(queue_of(properties), "13");
}

TEST_F(HashRingTest, RanksAndFirstWeightsLayOutTheRingInWhateverOrderBindingsArrive) {
  make("x-consistent-hash", 0);
  for (const char* name : {"a", "b", "c", "d"}) queue(name);
  bind_at(9, "a", "1");
  bind_at(7, "c", "5");
  bind_at(5, "b", "1");
  bind_at(3, "d", "0");
  bind_at(2, "c", "2");
  EXPECT_EQ(queues_of_customers().substr(0, 10), "babcacccab");
  router.unbind(binding("x", "c", "2"));
  router.unbind(binding("x", "c", "5"));
  EXPECT_EQ(queues_of_customers().find_first_of("cd"), std::string::npos);
}

TEST_F(HashRingTest, TheNextQueueStandsInForADeletedOneWhoseBindingRemains) {
  make("x-consistent-hash", 4);
  std::string expected = queues_of_customers();
  std::ranges::replace(expected, '3', '0');
  router.drop_queue("3");
  EXPECT_EQ(queues_of_customers(), expected);
}

}  // namespace
}  // namespace warren::broker::routing

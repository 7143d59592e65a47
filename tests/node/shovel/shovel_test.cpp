// A shovel between two fake brokers.

#include "node/shovel/shovel.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <optional>

#include "tests/node/shovel/fake_server.h"

namespace warren::shovel {
namespace {

using test::FakeServer;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using State = Status::State;

/// A shovel with both brokers. Connections succeed at once unless `refuses` names their URI.
class Bench : public ShovelHost {
 public:
  explicit Bench(const std::string& more = "") {
    source.queues["a"] = 0;
    const auto value = boost::json::parse(
        R"({"src-uri":["amqp://one","amqp://two"],"dest-uri":"amqp://three","src-queue":"a","dest-queue":"b")" +
        more + "}");
    auto definition = read_definition("/", "s", value);
    EXPECT_TRUE(definition) << definition.error().text;
    shovel.emplace(*this, std::move(*definition), "cluster");
  }

  void connect(End end, const Uri& uri) override { wanted.emplace_back(end, uri.host); }
  void disconnect(End end) override { left.push_back(end); }
  void finished() override { is_finished = true; }
  void drained() override { is_drained = true; }
  void status_changed() override { ++changes; }
  std::int64_t wall_s() const override { return 1'700'000'000; }

  FakeServer& server(End end) { return end == End::source ? source : destination; }

  /// Bytes go to and fro until nobody has anything to say.
  void run() {
    for (bool busy = true; busy;) {
      busy = !wanted.empty();
      for (const auto& [end, host] : std::exchange(wanted, {})) {
        if (refuses.contains(host))
          shovel->failed(end, "connection refused", now);
        else
          shovel->connected(end, now);
      }
      for (const End end : {End::source, End::destination}) {
        amqp::Output* output = shovel->output(end);
        if (output == nullptr || output->empty()) continue;
        const std::string answers = server(end).take(*output);
        if (!answers.empty()) shovel->on_bytes(end, answers, now);
        busy = true;
      }
    }
  }
  void start() {
    shovel->start(now);
    run();
  }
  void pass(Millis ms) {
    now += ms;
    shovel->on_tick(now);
    run();
  }
  void deliver(std::uint64_t from, std::uint64_t to) {
    for (std::uint64_t tag = from; tag <= to; ++tag)
      shovel->on_bytes(End::source, source.deliver(tag, "m" + std::to_string(tag)), now);
    run();
  }
  void say(const std::string& bytes) {
    shovel->on_bytes(End::destination, bytes, now);
    run();
  }

  FakeServer source, destination;
  std::optional<Shovel> shovel;
  Millis now{1'000'000};
  std::vector<std::pair<End, std::string>> wanted;
  std::set<std::string> refuses;
  std::vector<End> left;
  int changes{0};
  bool is_finished{false}, is_drained{false};
};

TEST(Shovel, drains_by_acknowledging_the_last_confirms_and_forwarding_nothing_new) {
  Bench bench;
  bench.start();
  bench.deliver(1, 3);
  bench.shovel->drain(bench.now);
  bench.deliver(4, 5);
  bench.say(FakeServer::confirm(2, true));
  EXPECT_FALSE(bench.is_drained);
  bench.say(FakeServer::confirm(3));
  EXPECT_EQ(bench.destination.published.size(), 3U);
  EXPECT_THAT(bench.source.acks, ElementsAre("2+", "3+"));
  EXPECT_TRUE(bench.is_drained);
  EXPECT_FALSE(bench.is_finished);
}

TEST(Shovel, ends_its_drain_without_acknowledging_if_the_destination_is_silent) {
  Bench bench;
  bench.start();
  bench.deliver(1, 3);
  bench.shovel->drain(bench.now);
  bench.pass(2'999);
  EXPECT_FALSE(bench.is_drained);
  bench.pass(1);
  EXPECT_TRUE(bench.is_drained);
  EXPECT_THAT(bench.source.acks, IsEmpty());
}

TEST(Shovel, acknowledges_what_is_confirmed_and_no_more) {
  Bench bench;
  bench.start();
  EXPECT_EQ(bench.shovel->status().state, State::running);
  EXPECT_THAT(bench.source.log,
              ElementsAre("login PLAIN |guest|guest", "open /", "look a", "consume a"));
  EXPECT_THAT(bench.destination.log,
              ElementsAre("login PLAIN |guest|guest", "open /", "look b", "declare b", "confirm"));
  EXPECT_EQ(bench.source.prefetch, 1000);
  bench.deliver(1, 4);
  ASSERT_EQ(bench.destination.published.size(), 4U);
  EXPECT_EQ(bench.destination.published[3].body, "m4");
  EXPECT_EQ(bench.destination.published[3].key, "b");
  EXPECT_THAT(bench.source.acks, IsEmpty());
  bench.say(FakeServer::confirm(2));
  EXPECT_THAT(bench.source.acks, IsEmpty()) << "the first one is still on its way";
  bench.say(FakeServer::confirm(1));
  bench.say(FakeServer::confirm(4, true));
  EXPECT_THAT(bench.source.acks, ElementsAre("2+", "4+"));
  EXPECT_EQ(bench.shovel->status().forwarded, 4U);
  EXPECT_EQ(bench.shovel->status().pending, 0U);
}

TEST(Shovel, other_modes_acknowledge_earlier) {
  Bench on_publish(R"(,"ack-mode":"on-publish")");
  on_publish.start();
  on_publish.deliver(1, 2);
  EXPECT_THAT(on_publish.source.acks, ElementsAre("1+", "2+"));
  EXPECT_THAT(on_publish.destination.log, ::testing::Not(::testing::Contains("confirm")));
  Bench no_ack(R"(,"ack-mode":"no-ack")");
  no_ack.start();
  no_ack.deliver(1, 2);
  EXPECT_TRUE(no_ack.source.no_ack);
  EXPECT_THAT(no_ack.source.acks, IsEmpty());
  EXPECT_EQ(no_ack.destination.published.size(), 2U);
}

TEST(Shovel, moves_what_is_there_and_ends) {
  Bench bench(R"(,"src-delete-after":"queue-length","src-prefetch-count":3)");
  bench.source.queues["a"] = 5;
  bench.start();
  EXPECT_EQ(bench.shovel->status().remaining, 5U);
  bench.deliver(1, 3);
  bench.say(FakeServer::confirm(3, true));
  EXPECT_THAT(bench.source.acks, ElementsAre("2+")) << "two more are wanted: two places are freed";
  bench.deliver(4, 5);
  EXPECT_FALSE(bench.is_finished);
  bench.say(FakeServer::confirm(5, true));
  EXPECT_THAT(bench.source.acks, ElementsAre("2+", "5+"));
  EXPECT_TRUE(bench.is_finished);
  EXPECT_THAT(bench.source.log, ::testing::Contains("close"));
}

TEST(Shovel, an_empty_queue_ends_at_once_and_a_shorter_one_soon) {
  Bench empty(R"(,"src-delete-after":"queue-length")");
  empty.start();
  EXPECT_TRUE(empty.is_finished);
  Bench shorter(R"(,"src-delete-after":"queue-length")");
  shorter.source.queues["a"] = 5;
  shorter.start();
  shorter.deliver(1, 2);
  shorter.source.queues["a"] = 0;  // somebody else took the rest
  shorter.pass(1'500);
  EXPECT_FALSE(shorter.is_finished) << "two messages are on their way";
  shorter.say(FakeServer::confirm(2, true));
  shorter.pass(1'500);
  EXPECT_TRUE(shorter.is_finished);
  EXPECT_THAT(shorter.source.acks, ElementsAre("2+"));
}

TEST(Shovel, a_source_that_waits_for_acknowledgements_gets_them_and_keeps_the_surplus) {
  Bench bench(R"(,"src-delete-after":3)");
  bench.start();
  bench.deliver(1, 2);
  bench.say(FakeServer::confirm(2, true));
  for (int tick = 0; tick < 2; ++tick) bench.pass(1'500);
  EXPECT_THAT(bench.source.acks, IsEmpty()) << "the queue is only empty";
  bench.source.queues["a"] = 5;
  bench.pass(1'500);
  EXPECT_THAT(bench.source.acks, ElementsAre("2+"));
  bench.deliver(3, 4);
  EXPECT_EQ(bench.destination.published.size(), 3U);
  bench.say(FakeServer::refuse(3));
  bench.pass(1'500);
  bench.deliver(5, 6);
  bench.say(FakeServer::confirm(4));
  EXPECT_THAT(bench.source.acks, ElementsAre("2+", "-3", "-4", "5+"));
  EXPECT_EQ(bench.destination.published.size(), 4U);
  EXPECT_TRUE(bench.is_finished);
}

TEST(Shovel, without_acknowledgements_nothing_that_was_taken_is_left_out) {
  Bench bench(R"(,"src-delete-after":"queue-length","ack-mode":"no-ack")");
  bench.source.queues["a"] = 2;
  bench.start();
  const std::string three =
      bench.source.deliver(1, "x") + bench.source.deliver(2, "y") + bench.source.deliver(3, "z");
  bench.shovel->on_bytes(End::source, three, bench.now);
  bench.run();
  EXPECT_EQ(bench.destination.published.size(), 3U);
  EXPECT_TRUE(bench.is_finished);
}

TEST(Shovel, says_why_it_does_not_run_and_tries_all_uris_again) {
  Bench bench;
  bench.refuses = {"one", "two"};
  bench.start();
  EXPECT_EQ(bench.shovel->status().state, State::terminated);
  EXPECT_EQ(bench.shovel->status().reason, "source amqp://two: connection refused");
  bench.pass(4'900);
  EXPECT_EQ(bench.changes, 1);
  bench.refuses = {"one"};
  bench.pass(200);
  EXPECT_EQ(bench.shovel->status().state, State::running);
  EXPECT_EQ(bench.shovel->uri_of(End::source).host, "two");
}

TEST(Shovel, a_refused_login_is_the_reason) {
  Bench bench(R"(,"reconnect-delay":0)");
  bench.destination.refuses_login = "ACCESS_REFUSED - no";
  bench.start();
  EXPECT_EQ(bench.shovel->status().reason, "destination amqp://three: ACCESS_REFUSED - no");
  bench.destination.refuses_login.clear();
  bench.pass(100'000);
  EXPECT_EQ(bench.shovel->status().state, State::terminated) << "0 = it does not try again";
}

TEST(Shovel, what_was_not_acknowledged_is_moved_again_after_a_failure) {
  Bench bench;
  bench.start();
  bench.deliver(1, 3);
  bench.say(FakeServer::confirm(1));
  bench.shovel->failed(End::destination, "the connection broke", bench.now);
  EXPECT_THAT(bench.left, ElementsAre(End::source, End::destination));
  bench.say(FakeServer::confirm(3, true));  // too late
  bench.pass(5'100);
  bench.deliver(1, 2);
  bench.say(FakeServer::confirm(2, true));
  EXPECT_THAT(bench.source.acks, ElementsAre("1+", "2+"));
  EXPECT_EQ(bench.destination.published.size(), 5U);
}

TEST(Shovel, refused_messages_go_back_after_a_while) {
  Bench bench;
  bench.start();
  bench.deliver(1, 3);
  bench.say(FakeServer::refuse(2) + FakeServer::confirm(1) + FakeServer::confirm(3));
  EXPECT_THAT(bench.source.acks, ElementsAre("1+"));
  bench.pass(500);
  EXPECT_THAT(bench.source.acks, ElementsAre("1+", "-2", "3+"));
  EXPECT_EQ(bench.shovel->status().refused, 1U);
}

TEST(Shovel, a_destination_queue_that_goes_stops_it) {
  Bench bench;
  bench.start();
  bench.deliver(1, 1);
  EXPECT_TRUE(bench.destination.published[0].mandatory);
  amqp::BasicReturn back;
  back.reply_text = "NO_ROUTE";
  bench.say(amqp::encode_frame(1, back) + test::body_frames(std::string(2, '\0'), "m1") +
            FakeServer::confirm(1));
  EXPECT_THAT(bench.shovel->status().reason, HasSubstr("queue is gone"));
  EXPECT_THAT(bench.source.acks, IsEmpty());
}

TEST(Shovel, a_predeclared_queue_must_be_there) {
  Bench bench(R"(,"dest-predeclared":true)");
  bench.start();
  EXPECT_EQ(bench.shovel->status().reason, "destination amqp://three: NOT_FOUND - no such queue");
}

TEST(Shovel, an_exchange_is_read_through_a_queue_of_its_own) {
  FakeServer server;
  Bench bench;
  const auto value = boost::json::parse(
      R"({"src-uri":"amqp://one","dest-uri":"amqp://three","src-exchange":"x","src-exchange-key":"k"})");
  bench.shovel.emplace(bench, *read_definition("/", "s", value), "cluster");
  bench.start();
  EXPECT_THAT(bench.source.log,
              ElementsAre("login PLAIN |guest|guest", "open /", "declare amq.gen-1",
                          "bind amq.gen-1 to x k", "consume amq.gen-1"));
  bench.deliver(1, 1);
  EXPECT_EQ(bench.destination.published[0].exchange, "from") << "as the message had it";
  EXPECT_EQ(bench.destination.published[0].key, "key");
}

TEST(Shovel, properties_stay_or_are_set_and_headers_say_where_it_came_from) {
  amqp::BasicProperties before;
  before.message_id = "m";
  before.headers.emplace().set("k", FieldValue(std::int32_t{1}));
  const std::string wire = amqp::encode_properties(before);
  Bench plain;
  plain.start();
  plain.shovel->on_bytes(End::source, plain.source.deliver(1, "x", wire), plain.now);
  plain.run();
  EXPECT_EQ(plain.destination.published[0].properties, wire);
  Bench stamped(R"(,"dest-add-forward-headers":true,"dest-add-timestamp-header":true,)"
                R"("dest-publish-properties":{"delivery_mode":2})");
  stamped.start();
  stamped.shovel->on_bytes(End::source, stamped.source.deliver(1, "x", wire), stamped.now);
  stamped.run();
  const auto after = amqp::decode_properties(stamped.destination.published[0].properties);
  ASSERT_TRUE(after);
  EXPECT_EQ(after->message_id, "m");
  EXPECT_EQ(after->delivery_mode, 2);
  ASSERT_NE(after->headers->find("k"), nullptr);
  EXPECT_EQ(after->headers->find("x-shovelled-timestamp")->as_int(), 1'700'000'000);
  const auto* shovels = after->headers->find("x-shovelled")->as_array();
  ASSERT_NE(shovels, nullptr);
  const FieldTable& said = *shovels->front().as_table();
  EXPECT_EQ(said.find("shovelled-by")->as_string(), "cluster");
  EXPECT_EQ(said.find("src-uri")->as_string(), "amqp://one");
  EXPECT_EQ(said.find("dest-queue")->as_string(), "b");
}

TEST(Client, what_it_hears_does_not_depend_on_how_bytes_are_cut) {
  const std::string large(10'000, 'x');
  for (const std::size_t cut : {1U, 7U, 100U, 5'000U}) {
    Bench bench;
    bench.start();
    const std::string bytes = bench.source.deliver(1, large) + bench.source.deliver(2, "");
    for (std::size_t at = 0; at < bytes.size(); at += cut)
      bench.shovel->on_bytes(End::source, std::string_view(bytes).substr(at, cut), bench.now);
    bench.run();
    ASSERT_EQ(bench.destination.published.size(), 2U) << cut;
    EXPECT_EQ(bench.destination.published[0].body, large) << cut;
  }
}

TEST(Client, nonsense_ends_the_connection_with_a_reason) {
  const std::string header = test::body_frames(std::string(2, '\0'), "x");
  for (const std::string& bytes :
       {std::string("AMQP\0\0\x09\x01", 8), std::string("\x01\0\0\xFF\xFF\xFF\xFF", 7), header,
        std::string("\x05\0\0\0\0\0\0\xCE", 8), std::string("\x08\0\0\0\0\0\0\0", 8),
        FakeServer::confirm(9)}) {
    Bench bench;
    bench.start();
    bench.say(bytes);
    EXPECT_EQ(bench.shovel->status().state, State::terminated);
    EXPECT_THAT(bench.shovel->status().reason, HasSubstr("destination amqp://three: "));
  }
}

TEST(Client, a_message_before_its_time_is_not_passed_over) {
  Bench bench;
  bench.shovel->start(bench.now);
  bench.shovel->connected(End::source, bench.now);
  std::string hello;  // up to the open channel
  for (int i = 0; i < 4; ++i) {
    hello = bench.source.take(*bench.shovel->output(End::source));
    if (i < 3) bench.shovel->on_bytes(End::source, hello, bench.now);
  }
  bench.wanted.clear();
  bench.shovel->on_bytes(End::source, hello + bench.source.deliver(1, "x"), bench.now);
  EXPECT_THAT(bench.shovel->status().reason, HasSubstr("not asked for"));
}

TEST(Client, a_silent_broker_is_left) {
  Bench bench;
  bench.start();
  bench.pass(11'000);
  EXPECT_THAT(bench.source.log, ::testing::Contains("heartbeat"));
  bench.pass(10'000);
  EXPECT_THAT(bench.shovel->status().reason, HasSubstr("missed its heartbeats"));
}

}  // namespace
}  // namespace warren::shovel

#include "node/backup/read_order.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <random>
#include <string>

#include "node/backup/forwarding.h"
#include "node/backup/json_fields.h"

namespace warren::backup {
namespace {

using testing::ElementsAre;

std::vector<std::string> forwarded_to(const QueueName& source) {
  const json::value definitions = parse_object(R"({
    "queues": [
      {"vhost": "/", "name": "work", "arguments":
        {"x-dead-letter-exchange": "x", "x-dead-letter-routing-key": "retry"}},
      {"vhost": "/", "name": "retry", "arguments":
        {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "work"}},
      {"vhost": "/", "name": "by-policy"}, {"vhost": "/", "name": "out"},
      {"vhost": "/", "name": "parked"}, {"vhost": "v", "name": "out"}],
    "exchanges": [
      {"vhost": "/", "name": "x", "type": "direct"},
      {"vhost": "/", "name": "dead", "type": "topic", "arguments": {"alternate-exchange": "later"}},
      {"vhost": "/", "name": "later", "type": "fanout", "arguments": {"x-delayed-exchange": true}}],
    "bindings": [
      {"vhost": "/", "source": "x", "destination": "work", "destination_type": "queue", "routing_key": "work"},
      {"vhost": "/", "source": "x", "destination": "retry", "destination_type": "queue", "routing_key": "retry"},
      {"vhost": "/", "source": "later", "destination": "parked", "destination_type": "queue"}],
    "policies": [{"vhost": "/", "pattern": "^by-", "definition": {"dead-letter-exchange": "dead"}}],
    "parameters": [{"vhost": "/", "component": "shovel", "value": {"src-uri": "amqp://", "src-queue": "out",
      "dest-uri": ["amqp://elsewhere", "amqp:///v"], "dest-queue": "out"}}]})");
  std::vector<std::string> names;
  for (const QueueName& target :
       Forwarding(definitions, {}, {{"/", "later", true}}).targets_of(source))
    names.push_back(target.vhost + (target.delayed ? " delayed " : " ") + target.name);
  return names;
}

TEST(Forwarding, FollowsDeadLettersShovelsAndDelays) {
  EXPECT_THAT(forwarded_to({"/", "work"}), ElementsAre("/ retry"));
  EXPECT_THAT(forwarded_to({"/", "retry"}), ElementsAre("/ work"));
  EXPECT_THAT(forwarded_to({"/", "by-policy"}), ElementsAre("/ delayed later", "/ parked"));
  EXPECT_THAT(forwarded_to({"/", "later", true}), ElementsAre("/ parked"));
  EXPECT_THAT(forwarded_to({"/", "out"}), ElementsAre("v out"));
  EXPECT_THAT(forwarded_to({"/", "parked"}), ElementsAre());
}

TEST(Forwarding, FollowsFederationBetweenVirtualHosts) {
  const auto definitions = boost::json::parse(R"({
    "queues": [{"vhost": "up", "name": "jobs"}, {"vhost": "down", "name": "jobs"},
               {"vhost": "down", "name": "news"}, {"vhost": "up", "name": "other"}],
    "exchanges": [{"vhost": "down", "name": "x", "type": "fanout"}],
    "bindings": [{"vhost": "down", "source": "x", "destination": "news",
                  "destination_type": "queue", "routing_key": ""}],
    "parameters": [{"vhost": "down", "component": "federation-upstream", "name": "u",
                    "value": {"uri": "amqp:///up"}}]})");
  Forwarding forwarding(definitions, {});
  using Targets = std::set<QueueName>;
  EXPECT_TRUE((forwarding.targets_of({"up", "jobs"}) == Targets{{"down", "jobs"}}));
  EXPECT_TRUE(
      (forwarding.targets_of({"up", "federation: x -> c:down:x"}) == Targets{{"down", "news"}}));
  EXPECT_TRUE(forwarding.targets_of({"up", "other"}).empty());
  EXPECT_TRUE(forwarding.targets_of({"down", "jobs"}).empty());
}

TEST(Forwarding, FollowsFederationBetweenExchangesOfOneVirtualHost) {
  const auto definitions = boost::json::parse(R"({
    "queues": [{"vhost": "v", "name": "news"}],
    "exchanges": [{"vhost": "v", "name": "to:x", "type": "fanout"}],
    "bindings": [{"vhost": "v", "source": "to:x", "destination": "news",
                  "destination_type": "queue", "routing_key": ""}],
    "parameters": [{"vhost": "v", "component": "federation-upstream", "name": "u",
                    "value": {"uri": "amqp:///v", "exchange": "from"}}]})");
  Forwarding forwarding(definitions, {});
  EXPECT_TRUE((forwarding.targets_of({"v", "federation: from -> c:1:to:x"}) ==
               std::set<QueueName>{{"v", "news"}}));
  EXPECT_TRUE(forwarding.targets_of({"v", "federation: from:to:x -> c"}).empty());
}

TEST(ReadOrder, AChainIsReadFromItsSourceInEachRound) {
  ReadOrder order;
  order.update({{"/", "a"}, {"/", "b"}, {"/", "c"}}, [](const QueueName& queue) {
    return queue.name == "a" ? std::set<QueueName>{}
                             : std::set<QueueName>{{"/", queue.name == "c" ? "b" : "a"}};
  });
  std::string visited;
  for (std::vector<QueueName> next; !(next = order.next(9, [](auto&) { return true; })).empty();) {
    visited += next.at(0).name;
    order.visited(next.at(0), visited.size() <= 3);
  }
  EXPECT_EQ(visited, "cbacba");
}

// No route shows the workers. Each moves the job just before its queue is read, against the order.
TEST(ReadOrder, AJobIsFollowedThroughAChainOfWorkers) {
  const std::vector<QueueName> queues{{"/", "a"}, {"/", "b"}, {"/", "c"}, {"/", "d"}, {"/", "e"}};
  ReadOrder order;
  order.update(queues, [](const QueueName&) { return std::set<QueueName>{}; });
  const auto small = [](const QueueName&) { return false; };
  const std::vector<QueueName> chain = order.next(9, small);
  std::size_t place = chain.size() - 1;
  bool seen = false;
  for (std::vector<QueueName> batch = chain; !batch.empty(); batch = order.next(9, small))
    for (const QueueName& queue : batch) {
      const bool flees = place != 0 && queue == chain[place];
      place -= flees ? 1 : 0;
      seen |= queue == chain[place];
      order.visited(queue, flees);
    }
  EXPECT_TRUE(seen);
}

TEST(ReadOrder, TheRoundsEndInABusyCluster) {
  ReadOrder order;
  order.update({{"/", "a"}}, [](const QueueName&) { return std::set<QueueName>{}; });
  while (!order.next(1, [](auto&) { return false; }).empty()) order.visited({"/", "a"}, true);
  EXPECT_EQ(order.visits({"/", "a"}), 1 + ReadOrder::kFurtherRounds);
  EXPECT_TRUE(order.unsettled().empty());
}

// One message moves along random routes between any two readings. It must be seen, or the backup
// must say that it may lack it.
TEST(ReadOrder, NoMovingMessageEscapes) {
  int unsettled = 0;
  for (unsigned seed = 1; seed <= 400; ++seed) {
    std::mt19937 random(seed);
    std::vector<QueueName> queues;
    for (const char* name : {"a", "b", "c", "d", "e"}) queues.push_back({"/", name});
    std::map<QueueName, std::set<QueueName>> routes;
    for (int i = 0; i < 6; ++i) routes[queues[random() % 5]].insert(queues[random() % 5]);
    QueueName place = queues[random() % 5];
    std::set<QueueName> left_unread;
    bool seen = false;
    ReadOrder order;
    order.update(queues, [&routes](const QueueName& queue) { return routes[queue]; });
    for (std::vector<QueueName> batch;
         !(batch = order.next(1 + seed % 3, [](auto&) { return false; })).empty();)
      for (const QueueName& queue : batch) {
        // It flees from the queue that is about to be read, and sometimes moves anyway.
        if (!routes[place].empty() && (place == queue || random() % 2 == 0)) {
          left_unread.insert(place);
          const auto choice = static_cast<std::ptrdiff_t>(random() % routes[place].size());
          place = *std::next(routes[place].begin(), choice);
        }
        seen |= place == queue;
        order.visited(queue, left_unread.erase(queue) != 0);
      }
    unsettled += seen ? 0 : 1;
    EXPECT_TRUE(seen || !order.unsettled().empty()) << "seed " << seed;
  }
  EXPECT_LT(unsettled, 200);
}

TEST(ReadOrder, ARouteThatAppearsLaterIsFollowed) {
  const auto small = [](const QueueName&) { return false; };
  const std::vector<QueueName> queues{{"/", "source"}, {"/", "target"}};
  ReadOrder order;
  order.update(queues, [](const QueueName&) { return std::set<QueueName>{}; });
  for (const QueueName& queue : order.next(9, small)) order.visited(queue, queue == queues[0]);
  order.update(queues, [&](const QueueName&) { return std::set<QueueName>{queues[1]}; });
  EXPECT_EQ(order.next(9, small), std::vector<QueueName>{queues[1]});
}

}  // namespace
}  // namespace warren::backup

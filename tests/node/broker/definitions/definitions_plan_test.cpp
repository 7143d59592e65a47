#include "node/broker/reconciliation/definitions_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json.hpp>

#include "node/broker/reconciliation/plan_report.h"

namespace warren::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class DefinitionsPlanTest : public testing::Test {
 protected:
  DefinitionsPlanTest() {
    request_.options.random = [this](std::span<std::uint8_t> into) {
      std::ranges::fill(into, ++salt_);
    };
    apply({R"({"vhosts": [{"name": "/"}],
               "users": [{"name": "root", "password": "pw", "tags": "administrator"}]})"});
  }

  /// All queues are idle, unless `use_` says otherwise.
  Result<DefinitionsPlan> plan(const std::vector<std::string>& texts) {
    std::vector<DefinitionsDocument> documents;
    documents.reserve(texts.size());
    for (const std::string& text : texts)
      documents.push_back({std::to_string(documents.size()) + ".json", text});
    auto first = plan_definitions(documents, catalogue_, request_, use_);
    if (!first || !leaders_answer_) return first;
    for (const metadata::QueueUid uid : first->unknown_queues) use_.queues[uid];
    return plan_definitions(documents, catalogue_, request_, use_);
  }

  /// A step with a risk ends in "!", and a refused one in "#".
  std::vector<std::string> steps(const std::vector<std::string>& texts) {
    const auto made = plan(texts);
    if (!made) return {made.error().text};
    std::vector<std::string> lines;
    for (const PlanStep& step : made->steps)
      lines.push_back("+~-"[static_cast<int>(step.action)] + std::string(step.kind) + " " +
                      step.name + (step.risks.empty() ? "" : "!") +
                      (step.refusal.empty() ? "" : "#"));
    return lines;
  }

  void apply(const std::vector<std::string>& texts) {
    const auto made = plan(texts);
    ASSERT_TRUE(made) << made.error().text;
    for (const PlanStep& step : made->steps)
      ASSERT_TRUE(catalogue_.apply(made->commands[step.command])) << step.name;
    EXPECT_THAT(steps(texts), IsEmpty());
  }

  static std::string queue_with(const std::string& fields) {
    return R"({"queues": [{"vhost": "/", "name": "q", )" + fields + "}]}";
  }

  void prune_root() {
    request_.prunes = true;
    request_.vhosts = {"/"};
  }

  metadata::Catalogue catalogue_;
  PlanRequest request_;
  ClientUse use_;
  bool leaders_answer_{true};
  std::uint8_t salt_{0};
};

TEST_F(DefinitionsPlanTest, AQueueIsAlteredAndOnlyALowerLimitIsARisk) {
  apply({queue_with(R"("arguments": {"x-max-length": 10})")});
  EXPECT_THAT(steps({queue_with(R"("arguments": {"x-max-length": 5})")}), ElementsAre("~queue q!"));
  EXPECT_THAT(steps({queue_with(R"("arguments": {"x-max-length": 99})")}), ElementsAre("~queue q"));
  EXPECT_THAT(steps({queue_with(R"("durable": false)")}), ElementsAre("~queue q#"));
  EXPECT_THAT(steps({queue_with(R"("arguments": {"x-max-length": "ten"})")}),
              ElementsAre("~queue q#"));
  apply({queue_with(R"("arguments": {"x-owner": "billing"})")});
  EXPECT_EQ(catalogue_.find_queue("/", "q")->arguments.find("x-max-length"), nullptr);
}

TEST_F(DefinitionsPlanTest, AQueueKeepsItsTypeUnlessTheFileNamesOne) {
  apply({queue_with(R"("type": "quorum")")});
  EXPECT_THAT(steps({queue_with(R"("durable": true)")}), IsEmpty());
  EXPECT_THAT(steps({queue_with(R"("type": "stream")")}), ElementsAre("~queue q#"));
}

TEST_F(DefinitionsPlanTest, AnImportNamesTheObjectsThatItLeavesAsTheyAre) {
  apply({queue_with(R"("arguments": {"x-max-length": 10})"),
         R"({"exchanges": [{"vhost": "/", "name": "x", "type": "topic"}]})"});
  request_.is_import = true;
  const auto made = plan({R"({"users": [{"name": "root", "password": "pw", "tags": "management"}],
      "exchanges": [{"vhost": "/", "name": "x", "type": "fanout"}],
      "queues": [{"vhost": "/", "name": "q", "arguments": {"x-max-length": 99}},
                 {"vhost": "/", "name": "r"}]})"});
  ASSERT_TRUE(made);
  EXPECT_THAT(made->kept, ElementsAre(HasSubstr(R"(type is "topic" instead of "fanout")"),
                                      HasSubstr("x-max-length is 10 instead of 99")));
  const auto report = plan_report(*made, 1);
  EXPECT_EQ(report.at("total"), 2);
  EXPECT_EQ(report.at("changes"), boost::json::parse(R"([{"action": "change", "kind": "user",
      "name": "root", "fields": [{"name": "tags", "before": ["administrator"], "after": ["management"]}]}])"));
  EXPECT_TRUE(plan({R"({"version": 3})"})->defines_nothing);
}

TEST_F(DefinitionsPlanTest, FilesMayReferToLaterOnesAndOverridePoliciesButNotQueues) {
  const auto policy = [](const std::string& definition) {
    return R"({"policies": [{"vhost": "/", "name": "p", "pattern": "", "definition": )" +
           definition + "}]}";
  };
  apply({R"({"bindings": [{"vhost": "/", "source": "amq.topic", "destination": "q"}]})",
         policy(R"({"max-length": 1})"), policy(R"({"max-length": 2, "message-ttl": 3})"),
         queue_with(R"("durable": true)")});
  EXPECT_EQ(catalogue_.bindings_to("/", "q", true).size(), 1U);
  EXPECT_THAT(steps({policy(R"({"message-ttl": 3, "max-length": 2})")}), IsEmpty());
  EXPECT_THAT(steps({policy(R"({"message-ttl": 3, "max-length": 1})")}), ElementsAre("~policy p!"));
  EXPECT_THAT(steps({queue_with(R"("durable": true)"), queue_with(R"("durable": false)")}),
              ElementsAre(HasSubstr("defined twice")));
}

TEST_F(DefinitionsPlanTest, EmptyUnrelatedAndMisspeltFilesAreRefused) {
  const std::string good = queue_with(R"("durable": true)");
  apply({good, R"({"vhosts": [{"name": "other"}]})"});
  request_.prunes = true;
  EXPECT_THAT(steps({good}), ElementsAre(HasSubstr("needs a scope")));
  prune_root();
  EXPECT_THAT(steps({good, "{}"}), ElementsAre(HasSubstr("1.json: the document defines nothing")));
  EXPECT_THAT(steps({R"({"queues": []})"}), ElementsAre(HasSubstr("name no object")));
  EXPECT_THAT(steps({R"({"queues": [], "queus": [{"name": "q"}]})"}),
              ElementsAre(HasSubstr("'queus'")));
  EXPECT_THAT(steps({R"({"queues": [{"vhost": "other", "name": "q"}]})"}),
              ElementsAre(HasSubstr("nothing in vhost '/'")));
}

TEST_F(DefinitionsPlanTest, APruneSparesTemporaryObjectsAndOtherVhosts) {
  apply({R"({"vhosts": [{"name": "other"}],
      "queues": [{"vhost": "/", "name": "old"}, {"vhost": "other", "name": "far"},
                 {"vhost": "/", "name": "q", "arguments": {"x-dead-letter-exchange": "dlx"}},
                 {"vhost": "/", "name": "mqtt-subscription-aqos1"},
                 {"vhost": "/", "name": "reply", "auto_delete": true}],
      "exchanges": [{"vhost": "/", "name": "dlx", "type": "topic"}, {"vhost": "/", "name": "idle", "type": "topic"},
                    {"vhost": "/", "name": "rpc", "type": "topic"}],
      "bindings": [{"vhost": "/", "source": "rpc", "destination": "reply"},
                   {"vhost": "/", "source": "idle", "destination": "q"}]})"});
  prune_root();
  const std::string file = R"({"queues": [{"vhost": "other", "name": "new"},
      {"name": "q", "arguments": {"x-dead-letter-exchange": "dlx"}}]})";
  EXPECT_THAT(steps({file}), ElementsAre("-queue old", "-binding idle -> q ()", "-exchange dlx!",
                                         "-exchange idle", "-exchange rpc!"));
  apply({file});
}

TEST_F(DefinitionsPlanTest, AQueueInUseOrWithoutALeaderIsRemovedOnlyByForce) {
  apply({queue_with(R"("durable": true)")});
  prune_root();
  const std::string file = R"({"queues": [{"name": "other"}]})";
  leaders_answer_ = false;
  EXPECT_EQ(check_plan(*plan({file}), false).error().code, Errc::unavailable);
  for (const QueueOccupancy use : {QueueOccupancy{.has_consumers = true}, {.has_messages = true}}) {
    use_.queues[catalogue_.find_queue("/", "q")->uid] = use;
    EXPECT_EQ(check_plan(*plan({file}), false).error().code, Errc::conflict);
    EXPECT_TRUE(check_plan(*plan({file}), true));
  }
}

TEST_F(DefinitionsPlanTest, TheLastAdministratorStaysAndNoPasswordIsShownOrLost) {
  EXPECT_THAT(steps({R"({"users": [{"name": "root", "tags": "administrator"}]})"}), IsEmpty());
  EXPECT_THAT(steps({R"({"users": [{"name": "root", "tags": ""}]})"}), ElementsAre("~user root#"));
  const auto changed =
      plan({R"({"users": [{"name": "root", "password": "new", "tags": "administrator"}]})"});
  EXPECT_THAT(boost::json::serialize(plan_report(*changed, 9)),
              HasSubstr(R"("fields":[{"name":"password"}])"));
  request_.prunes = request_.all_vhosts = true;
  EXPECT_THAT(steps({R"({"users": [{"name": "app", "tags": "administrator"}]})"}),
              ElementsAre("+user app"));
  EXPECT_THAT(steps({R"({"users": [{"name": "app", "password": "x", "tags": "administrator"}]})"}),
              ElementsAre("+user app", "-user root"));
}

TEST_F(DefinitionsPlanTest, AnExportPrunesNothingAndAnUnnamedVhostGoesWithItsQueues) {
  apply({R"({"vhosts": [{"name": "old"}], "queues": [{"vhost": "old", "name": "q"}],
      "bindings": [{"vhost": "old", "source": "amq.headers", "destination": "q", "arguments": {"b": 1, "a": 2}}],
      "permissions": [{"user": "root", "vhost": "/", "configure": "", "write": "", "read": ""}],
      "parameters": [{"vhost": "/", "component": "operator_policy", "name": "o",
                      "value": {"pattern": "", "definition": {"max-length": 5}}}]})"});
  request_.prunes = request_.all_vhosts = true;
  EXPECT_THAT(steps({export_definitions(catalogue_, {})}), IsEmpty());
  EXPECT_THAT(steps({queue_with(R"("durable": true)")}), ElementsAre("+queue q"));
  const std::string file = R"({"vhosts": [{"name": "/"}], "queues": []})";
  EXPECT_THAT(steps({file}), ElementsAre("-queue q", "-vhost old"));
  use_.vhosts.insert("old");
  EXPECT_THAT(steps({file}), Not(testing::Contains("-vhost old")));
}

TEST_F(DefinitionsPlanTest, APruneSparesTheEndsOfAShovelThatStays) {
  const std::string shovel = R"({"parameters": [{"vhost": "/", "component": "shovel", "name": "s",
      "value": {"src-uri": "amqp://", "src-exchange": "in", "dest-uri": "amqp://", "dest-queue": "out"}}]})";
  apply({shovel, R"({"queues": [{"vhost": "/", "name": "out"}],
                     "exchanges": [{"vhost": "/", "name": "in", "type": "topic"}]})"});
  prune_root();
  const std::string file = queue_with(R"("durable": true)");
  EXPECT_THAT(steps({file, shovel}), ElementsAre("+queue q"));
  EXPECT_THAT(steps({file}), ElementsAre("+queue q"));
  EXPECT_THAT(steps({file, R"({"parameters": []})"}),
              ElementsAre("+queue q", "-parameter s", "-queue out", "-exchange in"));
}

TEST_F(DefinitionsPlanTest, AVhostWithAProtectedShovelIsNotPruned) {
  apply({R"({"vhosts": [{"name": "relay"}],
      "parameters": [{"vhost": "relay", "component": "shovel", "name": "s", "value": {"internal": true,
          "src-uri": "amqp://a", "src-queue": "q", "dest-uri": "amqp://b", "dest-queue": "q"}}]})"});
  request_.prunes = request_.all_vhosts = true;
  const std::string file = R"({"vhosts": [{"name": "/"}], "parameters": []})";
  EXPECT_THAT(steps({file}), IsEmpty());
  EXPECT_THAT(plan({file})->warnings, ElementsAre(HasSubstr("protected shovel")));
}

TEST_F(DefinitionsPlanTest, AnEmptyNameIsNoScope) {
  request_.vhosts = {""};
  EXPECT_THAT(steps({R"({"global_parameters": [{"name": "p", "value": 1}]})"}),
              ElementsAre(HasSubstr("is empty")));
}

TEST_F(DefinitionsPlanTest, TheRouteOfWaitingDelayedMessagesIsRemovedOnlyByForce) {
  const std::string file = R"({"exchanges": [{"vhost": "/", "name": "inner", "type": "fanout"},
      {"vhost": "/", "name": "later", "type": "x-delayed-message", "arguments": {"x-delayed-type": "fanout"}}]})";
  apply({file, R"({"queues": [{"vhost": "/", "name": "q"}, {"vhost": "/", "name": "unbound"}],
      "bindings": [{"vhost": "/", "source": "later", "destination": "inner", "destination_type": "exchange"},
                   {"vhost": "/", "source": "inner", "destination": "q"}]})"});
  metadata::DeclareQueue delay;
  delay.def.vhost = "/";
  delay.def.name = "later";
  delay.def.durable = delay.def.delays = true;
  ASSERT_TRUE(catalogue_.apply(delay));
  prune_root();
  EXPECT_THAT(steps({file}),
              ElementsAre("-queue q", "-queue unbound", "-binding later -> inner ()"));
  use_.queues[catalogue_.find_delay("/", "later")->uid].has_messages = true;
  EXPECT_THAT(steps({file}),
              ElementsAre("-queue q!", "-queue unbound", "-binding later -> inner ()!"));
}

TEST_F(DefinitionsPlanTest, TheRouteBehindADeadLetterOrAlternateExchangeIsRemovedOnlyByForce) {
  const std::string route = R"({"exchanges": [{"vhost": "/", "name": "fallback", "type": "fanout"},
                                              {"vhost": "/", "name": "inner", "type": "fanout"}]})";
  apply({route, R"({"queues": [{"vhost": "/", "name": "parked"}, {"vhost": "/", "name": "unbound"}],
      "bindings": [{"vhost": "/", "source": "fallback", "destination": "inner", "destination_type": "exchange"},
                   {"vhost": "/", "source": "inner", "destination": "parked"}]})"});
  prune_root();
  EXPECT_THAT(steps({route}),
              ElementsAre("-queue parked", "-queue unbound", "-binding fallback -> inner ()"));
  for (
      const char* sender : {
          R"({"queues": [{"name": "q", "arguments": {"x-dead-letter-exchange": "fallback"}}]})",
          R"({"queues": [{"name": "q", "arguments": {"x-dead-letter-exchange": "fallback", "x-dead-letter-routing-key": "k"}}]})",
          R"({"exchanges": [{"name": "x", "type": "topic", "arguments": {"alternate-exchange": "fallback"}}]})",
          R"({"policies": [{"name": "p", "pattern": "^amq.topic$", "definition": {"alternate-exchange": "fallback"}}]})",
      })
    EXPECT_THAT(steps({route, sender}),
                ElementsAre(testing::StartsWith("+"), "-queue parked!", "-queue unbound",
                            "-binding fallback -> inner ()!"))
        << sender;
}

TEST_F(DefinitionsPlanTest, AQueueThatGoesTakesItsOwnDeadLetterQueueAlongWithoutForce) {
  const std::string file = R"({"exchanges": [{"vhost": "/", "name": "dlx", "type": "direct"}],
      "queues": [{"vhost": "/", "name": "a", "arguments": {"x-dead-letter-exchange": "dlx", "x-dead-letter-routing-key": "a"}},
                 {"vhost": "/", "name": "c", "arguments": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "c.dead"}}]})";
  apply({file,
         R"({"queues": [{"vhost": "/", "name": "b", "arguments": {"x-dead-letter-exchange": "dlx"}},
          {"vhost": "/", "name": "a.dead"}, {"vhost": "/", "name": "b.dead"}, {"vhost": "/", "name": "c.dead"}],
      "bindings": [{"vhost": "/", "source": "dlx", "destination": "a.dead", "routing_key": "a"},
                   {"vhost": "/", "source": "dlx", "destination": "b.dead", "routing_key": "b"}]})"});
  prune_root();
  EXPECT_THAT(steps({file}),
              ElementsAre("-queue a.dead!", "-queue b", "-queue b.dead", "-queue c.dead!"));
}

TEST_F(DefinitionsPlanTest, APruneSparesWhatAStaticShovelUsesOrDeclares) {
  apply({R"({"vhosts": [{"name": "far"}],
      "queues": [{"vhost": "/", "name": "in"}, {"vhost": "/", "name": "out"}, {"vhost": "/", "name": "old"}],
      "exchanges": [{"vhost": "/", "name": "feed", "type": "topic"}, {"vhost": "far", "name": "x", "type": "topic"}],
      "bindings": [{"vhost": "/", "source": "feed", "destination": "in", "routing_key": "declared"},
                   {"vhost": "/", "source": "feed", "destination": "in", "routing_key": "other"}]})"});
  request_.prunes = request_.all_vhosts = true;
  request_.static_shovels = {
      {"near",
       R"({"src-uri": "amqp://", "src-queue": "in", "dest-uri": "amqp://", "dest-exchange": "",
          "dest-exchange-key": "out", "src-declarations": [{"method": "queue.declare", "queue": "in"},
              {"method": "queue.bind", "exchange": "feed", "routing_key": "declared"}]})"},
      {"far",
       R"({"src-uri": "amqp://", "src-queue": "in", "dest-uri": "amqp:///far", "dest-exchange": "x"})"},
      {"broken", "{"}};
  EXPECT_THAT(steps({R"({"vhosts": [{"name": "/"}], "queues": [], "parameters": []})"}),
              ElementsAre("-queue old", "-binding feed -> in (other)"));
}

}  // namespace
}  // namespace warren::broker

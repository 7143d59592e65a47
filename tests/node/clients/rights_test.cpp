// Permission checks, which are the same for AMQP and HTTP.

#include "node/clients/rights.h"

#include <array>

#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

class RightsTest : public BrokerTest {
 protected:
  RightsTest() : owner(connect()) {
    add_user("bob", ".*", ".*", ".*");
    owner.send(declare_frame(1, "mine", false, {}, true));
    sync();
    owner.receive();
    declare(owner, "shared");
  }
  static metadata::BindingDef binding(const char* source, const char* queue, const char* key) {
    metadata::BindingDef def;
    def.vhost = "/";
    def.source = source;
    def.destination = queue;
    def.routing_key = key;
    return def;
  }
  static Errc why(const Result<void>& result) { return result ? Errc{} : result.error().code; }

  TestClient& owner;
  const access::Identity bob{"bob"};
  const access::Identity guest{"guest"};
  const Asker over_http{bob};
};

TEST_F(RightsTest, ExclusiveQueuesAreOpenToTheirConnectionAlone) {
  const Asker itself{guest, owner.session().id()}, over_http_as_owner{guest};
  const auto def = binding("amq.direct", "mine", "k");
  EXPECT_TRUE(may_bind(*broker_, itself, def));
  for (const Asker& other : {over_http, over_http_as_owner}) {
    EXPECT_EQ(why(may_bind(*broker_, other, def)), Errc::already_exists);
    EXPECT_EQ(why(may_unbind(*broker_, other, def)), Errc::already_exists);
    EXPECT_FALSE(may_delete_queue(*broker_, other, "/", "mine"));
    metadata::QueueDef queue;
    queue.vhost = "/";
    queue.name = "mine";
    EXPECT_FALSE(may_declare_queue(*broker_, other, queue));
  }
}

TEST_F(RightsTest, AClientMayRepeatStoredObjectsThatHaveTooManyArguments) {
  metadata::QueueDef queue{.vhost = "/", .name = "old"};
  for (int n = 0; n < 2'000; ++n)
    queue.arguments.entries().emplace_back("a" + std::to_string(n), FieldValue(true));
  metadata::ExchangeDef exchange{.vhost = "/", .name = "old", .type = "direct"};
  metadata::BindingDef bound = binding("amq.direct", "shared", "k");
  exchange.arguments = bound.arguments = queue.arguments;
  const auto count_allowed = [&] {
    return int{static_cast<bool>(may_declare_queue(*broker_, over_http, queue))} +
           int{static_cast<bool>(may_declare_exchange(*broker_, over_http, exchange))} +
           int{static_cast<bool>(may_bind(*broker_, over_http, bound))};
  };
  EXPECT_EQ(count_allowed(), 0);
  queue.home = broker_->options().self;
  apply(metadata::DeclareQueue{queue});
  apply(metadata::DeclareExchange{exchange});
  apply(metadata::Bind{bound});
  EXPECT_EQ(count_allowed(), 3);
  EXPECT_TRUE(may_unbind(*broker_, over_http, bound));
}

TEST_F(RightsTest, TopicPermissionsCountForBindAndUnbind) {
  apply(metadata::PutTopicPermission{{"bob", "/", "amq.topic", "^pub", "^sub"}});
  for (const auto& may : {may_bind, may_unbind}) {
    EXPECT_TRUE(may(*broker_, over_http, binding("amq.topic", "shared", "sub.x")));
    EXPECT_EQ(why(may(*broker_, over_http, binding("amq.topic", "shared", "other"))),
              Errc::permission_denied);
  }
}

TEST_F(RightsTest, EveryKeyOfAMessageIsChecked) {
  apply(metadata::PutTopicPermission{{"bob", "/", "amq.topic", "^pub", "^sub"}});
  const std::array<std::string_view, 2> good{"pub.1", "pub.2"}, smuggled{"pub.1", "secret"};
  EXPECT_TRUE(may_publish(*broker_, over_http, "/", "amq.topic", good));
  EXPECT_EQ(why(may_publish(*broker_, over_http, "/", "amq.topic", smuggled)),
            Errc::permission_denied);
  EXPECT_TRUE(may_publish(*broker_, over_http, "/", "amq.direct", smuggled))
      << "topic exchanges alone look at keys";
}

TEST_F(RightsTest, CopiesNamedInTheHeadersNeedTheSamePermission) {
  apply(metadata::PutTopicPermission{{"bob", "/", "amq.topic", "^pub", "^sub"}});
  declare(owner, "q", false);
  bind(owner, "q", "amq.topic", "secret");
  auto& publisher = connect({1}, "bob");
  for (const char* header : {"CC", "BCC"}) {
    Pub pub{"amq.topic", "pub.1", "m"};
    pub.headers.set(header, FieldValue(FieldArray{FieldValue("secret")}));
    publisher.send(publish_frame(1, pub));
    sync();
    EXPECT_EQ(closed_with(publisher.receive()), 403) << header;
    EXPECT_EQ(ready("q"), 0U) << header;
    reopen(publisher);
  }
}

TEST_F(RightsTest, AStreamOfAnEarlierReleaseStaysReadable) {
  FieldTable arguments;
  arguments.set("x-queue-type", FieldValue("stream"));
  metadata::QueueDef old;
  old.vhost = "/";
  old.name = "events";
  old.type = metadata::QueueType::stream;
  old.arguments = arguments;
  apply(metadata::DeclareQueue{old});
  declare(owner, "events", true, arguments);
  publish(owner, "events", "kept");
  qos(owner, 10, false);
  consume(owner, "events", "c");
  sync();
  EXPECT_EQ(bodies(owner.receive()), std::vector<std::string>{"kept"});
}

}  // namespace
}  // namespace warren::broker::test

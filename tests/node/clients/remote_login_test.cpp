// Logins and permission checks that a slow backend answers.
#include <deque>
#include <functional>
#include <memory>

#include "tests/node/broker/broker_fixture.h"

namespace warren::broker::test {
namespace {

/// Knows the user "ann", and allows everything whose name or key is not "private".
class SlowBackend final : public access::RemoteBackend {
 public:
  void authenticate(const access::LoginRequest& claim, LoginDone done) override {
    open.emplace_back([known = claim.user == "ann", done] {
      if (!known) return done(make_error(Errc::unauthenticated, "unknown"));
      done(access::RemoteUser{"ann", {"management"}});
    });
  }
  void authorize(const access::RemoteUser&, const access::PermissionQuestion& question,
                 AnswerDone done) override {
    ++questions;
    const bool granted = question.name != "private" && question.routing_key != "private";
    open.emplace_back([granted, done] { done(granted); });
  }

  std::deque<std::function<void()>> open;
  int questions{0};
};

class RemoteLoginTest : public BrokerTest {
 protected:
  RemoteLoginTest() {
    BrokerOptions options;
    options.access.logins.backends.push_back({{backend_}});
    start(options);
  }
  TestClient& dial(std::string_view user) {
    const auto properties = amqp::test::Client::capable({"authentication_failure_close"});
    return *clients_.emplace_back(std::make_unique<TestClient>(*broker_, user, properties));
  }
  void answer_one() {
    ASSERT_FALSE(backend_->open.empty());
    const auto next = std::move(backend_->open.front());
    backend_->open.pop_front();
    next();
    sync();
  }
  void answer_all() {
    while (!backend_->open.empty()) answer_one();
  }
  TestClient& ann() {
    TestClient& client = dial("ann");
    answer_all();
    client.send(1, amqp::ChannelOpen{});
    turn();
    client.receive();
    return client;
  }

  std::shared_ptr<SlowBackend> backend_{std::make_shared<SlowBackend>()};
};

TEST_F(RemoteLoginTest, HandshakeWaitsForLoginAndVhostWhileOthersGoOn) {
  TestClient& client = dial("ann");
  EXPECT_EQ(client.connection().state(), amqp::ConnectionState::start);
  EXPECT_TRUE(client.connection().paused());
  declare(connect(), "q");
  answer_one();
  EXPECT_EQ(client.connection().state(), amqp::ConnectionState::open);
  answer_one();
  EXPECT_EQ(client.connection().state(), amqp::ConnectionState::running);
  EXPECT_TRUE(broker_->access().has_tag(client.session().who(), "management"));
  EXPECT_TRUE(backend_->open.empty());
}

TEST_F(RemoteLoginTest, LateRefusalClosesWith403) {
  TestClient& client = dial("bob");
  answer_one();
  EXPECT_EQ(closed_with(client.receive()), 403);
}

TEST_F(RemoteLoginTest, ACloseDuringTheLoginComesAfterTune) {
  TestClient& client = dial("ann");
  client.connection().close({amqp::ReplyCode::connection_forced, "the node stops"});
  answer_all();
  const auto received = client.receive();
  ASSERT_GE(received.size(), 2U);
  EXPECT_EQ(received[0].id(), amqp::ConnectionTune::kId);
  EXPECT_EQ(received[1].id(), amqp::ConnectionClose::kId);
  EXPECT_FALSE(client.connection().trusted());
}

TEST_F(RemoteLoginTest, AnswerForAClientThatHasGoneIsDropped) {
  dial("ann").disconnect();
  answer_one();
  EXPECT_TRUE(broker_->sessions().empty());
  TestClient& client = ann();
  client.send(declare_frame(1, "q"));
  client.disconnect();
  answer_one();
  EXPECT_EQ(broker_->catalogue().find_queue("/", "q"), nullptr);
}

TEST_F(RemoteLoginTest, PendingCallsRunInOrderAndAnswersAreCached) {
  TestClient& client = ann();
  client.send(declare_frame(1, "q"));
  publish(client, "q", "one");
  consume(client, "q", "c", true);
  sync();
  EXPECT_TRUE(client.receive().empty());
  answer_all();
  EXPECT_EQ(bodies(client.receive()), std::vector<std::string>{"one"});
  const int asked = backend_->questions;
  client.send(declare_frame(1, "q"));
  publish(client, "q", "two");
  sync();
  EXPECT_EQ(bodies(client.receive()), std::vector<std::string>{"two"});
  EXPECT_EQ(backend_->questions, asked);
}

TEST_F(RemoteLoginTest, LateDenialClosesTheChannelWith403) {
  TestClient& client = ann();
  client.send(declare_frame(1, "private"));
  answer_one();
  EXPECT_EQ(closed_with(client.receive()), 403);
  EXPECT_EQ(broker_->catalogue().find_queue("/", "private"), nullptr);
}

TEST_F(RemoteLoginTest, KeysOfCcAreAskedForBeforeTheMessageIsTaken) {
  TestClient& owner = connect();
  declare(owner, "q");
  bind(owner, "q", "amq.topic", "copy");
  TestClient& client = ann();
  Pub pub{"amq.topic", "key", "body"};
  pub.headers.set("CC", FieldValue(FieldArray{FieldValue(std::string("copy"))}));
  client.send(publish_frame(1, pub));
  answer_one();
  answer_one();
  EXPECT_EQ(ready("q"), 0U);
  answer_one();
  EXPECT_EQ(ready("q"), 1U);
  pub.headers.set("CC", FieldValue(FieldArray{FieldValue(std::string("private"))}));
  client.send(publish_frame(1, pub));
  answer_all();
  EXPECT_EQ(closed_with(client.receive()), 403);
}

}  // namespace
}  // namespace warren::broker::test

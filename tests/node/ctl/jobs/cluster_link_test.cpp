#include <gmock/gmock.h>

#include "base/error_cause.h"
#include "tests/node/ctl/harness.h"

namespace warren::ctl {
namespace {

using ::testing::HasSubstr;

/// A second member, `other@localhost`, answers what the asked node cannot.
class ClusterLinkTest : public CtlTest {
 protected:
  void SetUp() override {
    CtlTest::SetUp();
    transport::ControlServerOptions options;
    options.address = "127.0.0.1";
    options.cookies = {transport::cookie_of("COOKIECOOKIECOOKIE12")};
    options.identity = transport::identity("other@localhost");
    const auto port = other_server_.start(options);
    ASSERT_TRUE(port);
    transport::NodeEntry entry;
    entry.name = "other@localhost";
    entry.port = *port;
    entry.pid = ::getpid();
    auto registered = transport::NodeRegistration::publish(entry, {dir_.path("run")});
    ASSERT_TRUE(registered);
    other_registration_ = std::move(*registered);
    node_.on("cluster_probe", {.result = json::parse(R"({"app_running": true, "members":
        [{"name": "rabbit@localhost"}, {"name": "other@localhost"}]})")});
  }

  static Error stopping() {
    return make_error(Errc::unavailable, "app_not_running: stopping", Cause::app_not_running);
  }

  FakeNode other_;
  transport::ControlServer other_server_{other_, clock_, log_};
  transport::NodeRegistration other_registration_;
};

TEST_F(ClusterLinkTest, AMoveGoesOnThroughAnotherMemberAndCallsItsCountUncertain) {
  node_.on("move_messages", {.error = stopping()});
  other_.on("move_messages", {.result = json::object{{"moved", 2}}});
  const Printed printed = run({"move_messages", "failed", "jobs", "--all"});
  EXPECT_EQ(printed.exit, 0) << printed.err;
  EXPECT_THAT(printed.out, HasSubstr("Moved 2 messages; a failover may have"));
}

TEST_F(ClusterLinkTest, TheRefusalOfARunningNodeIsFinal) {
  node_.on("move_messages", {.error = make_error(Errc::unavailable, "the target is full")});
  const Printed printed = run({"move_messages", "failed", "jobs", "--all"});
  EXPECT_EQ(printed.exit, 69);
  EXPECT_THAT(printed.err, HasSubstr("the target is full"));
  EXPECT_EQ(other_.call_count(), 0U);
}

TEST_F(ClusterLinkTest, ARepeatedListingPrintsEachRowOnce) {
  node_.on("search_messages", {.rows = {{{"id", "7-1"}}}, .error = stopping()});
  other_.on("search_messages", {.rows = {{{"id", "7-1"}}, {{"id", "7-2"}}}});
  EXPECT_EQ(run({"-s", "list_messages", "failed", "id"}).out, "7-1\n7-2\n");
}

}  // namespace
}  // namespace warren::ctl

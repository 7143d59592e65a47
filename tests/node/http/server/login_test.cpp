// Logins of HTTP requests that a slow backend answers.
#include "node/http/server/login.h"

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/node/broker/broker_fixture.h"

namespace warren::http {
namespace {

/// Knows the user "ann" with the password "right", who may enter only the virtual host "open".
class LateBackend final : public access::RemoteBackend {
 public:
  void authenticate(const access::LoginRequest& claim, LoginDone done) override {
    open.emplace_back([known = claim.user == "ann" && claim.password == "right", done] {
      if (!known) return done(make_error(Errc::unauthenticated, "unknown"));
      done(access::RemoteUser{"ann", {"management"}});
    });
  }
  void authorize(const access::RemoteUser&, const access::PermissionQuestion& question,
                 AnswerDone done) override {
    open.emplace_back([granted = question.vhost == "open", done] { done(granted); });
  }
  void answer_all() {
    while (!open.empty()) {
      const auto next = std::move(open.front());
      open.pop_front();
      next();
    }
  }

  std::deque<std::function<void()>> open;
};

class HttpLoginTest : public broker::test::BrokerTest {
 protected:
  HttpLoginTest() {
    broker::BrokerOptions options;
    options.access.logins.backends.push_back({{backend_}});
    start(options);
  }
  void send(const std::string& basic) {
    Request request;
    request.authorization = "Basic " + basic;
    request.loopback = true;
    const auto claim = claim_of(request);
    ASSERT_TRUE(claim);
    check_login(*broker_, life_, request, claim.value_or(access::SaslClaim{}),
                [this](Result<access::Identity> who) { answers_.push_back(std::move(who)); });
  }

  static constexpr const char* kAnnRight = "YW5uOnJpZ2h0";
  static constexpr const char* kAnnWrong = "YW5uOndyb25n";
  static constexpr const char* kGuestSecret = "Z3Vlc3Q6c2VjcmV0";
  std::shared_ptr<LateBackend> backend_{std::make_shared<LateBackend>()};
  std::shared_ptr<char> life_{std::make_shared<char>()};
  std::vector<Result<access::Identity>> answers_;
};

TEST_F(HttpLoginTest, WaitsForTheBackendWhileLocalUsersLogIn) {
  send(kAnnRight);
  send(kAnnWrong);
  EXPECT_TRUE(answers_.empty());
  send(kGuestSecret);
  ASSERT_EQ(answers_.size(), 1U);
  ASSERT_TRUE(answers_[0]);
  EXPECT_EQ(answers_[0]->name, "guest");
  backend_->answer_all();
  ASSERT_EQ(answers_.size(), 3U);
  ASSERT_TRUE(answers_[1]);
  EXPECT_TRUE(broker_->access().has_tag(*answers_[1], "management"));
  ASSERT_FALSE(answers_[2]);
  EXPECT_EQ(answers_[2].error().code, Errc::unauthenticated);
}

TEST_F(HttpLoginTest, FailsIfTheBrokerStopsBeforeTheAnswer) {
  send(kAnnRight);
  life_.reset();
  broker_.reset();
  backend_->answer_all();
  ASSERT_EQ(answers_.size(), 1U);
  ASSERT_FALSE(answers_[0]);
  EXPECT_EQ(answers_[0].error().code, Errc::unavailable);
}

TEST_F(HttpLoginTest, WaitsForAllAnswersAboutVirtualHosts) {
  send(kAnnRight);
  backend_->answer_all();
  ASSERT_TRUE(answers_.at(0));
  const auto login = answers_[0]->remote;
  int calls = 0;
  ask_about_vhosts(login, {"open", "closed"}, [&calls] { ++calls; });
  EXPECT_EQ(calls, 0);
  backend_->answer_all();
  EXPECT_EQ(calls, 1);
  EXPECT_EQ(login->allows_vhost("open"), std::optional(true));
  EXPECT_EQ(login->allows_vhost("closed"), std::optional(false));
}

}  // namespace
}  // namespace warren::http

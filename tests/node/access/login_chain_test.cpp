// The order of login backends, the cache, and the bound on requests that wait.
#include "node/access/login_chain.h"

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/access/access.h"
#include "node/access/bounded_backend.h"
#include "node/access/caching_backend.h"

namespace warren::access {
namespace {

/// Answers when it is told to. It accepts the password "right" and every permission.
class HeldBackend final : public RemoteBackend {
 public:
  void authenticate(const LoginRequest& request, LoginDone done) override {
    requests.push_back(request);
    held.emplace_back([this, request, done = std::move(done)] {
      if (down) return done(make_error(Errc::timeout, "no answer"));
      if (request.password.value_or("right") != "right")
        return done(make_error(Errc::unauthenticated, "wrong"));
      done(RemoteUser{request.user, {"monitoring"}, nullptr, token});
    });
  }
  void authorize(const RemoteUser&, const PermissionQuestion&, AnswerDone done) override {
    held.emplace_back([this, done = std::move(done)] {
      if (down) return done(make_error(Errc::timeout, "no answer"));
      done(grants);
    });
  }
  /// Returns the number of requests that were answered.
  int answer() {
    int count = 0;
    for (; !held.empty(); ++count) {
      const auto next = std::move(held.front());
      held.pop_front();
      next();
    }
    return count;
  }

  std::vector<LoginRequest> requests;
  std::deque<std::function<void()>> held;
  std::shared_ptr<const TokenLogin> token;
  bool down{false}, grants{true};
};

class LoginChainTest : public testing::Test {
 protected:
  LoginChainTest() {
    metadata::PutUser put;
    put.def.name = "local";
    put.def.hashing_algorithm = "rabbit_password_hashing_sha256";
    put.def.tags = {"management"};
    EXPECT_TRUE(catalogue.apply(put));
  }
  void use(std::vector<LoginStep> steps) {
    AccessOptions options;
    options.logins.backends = std::move(steps);
    access = std::make_unique<Access>(catalogue, std::move(options));
  }
  void use_cache(CachingBackend::Options options) {
    use({{{std::make_shared<CachingBackend>(remote, options, [this] { return now; })}}});
  }
  void begin(const std::string& user, std::optional<std::string> password, bool loopback = true) {
    who = pending_error();
    access->logins().log_in({user, std::move(password)}, {loopback}, 0,
                            [this](Result<Identity> result) { who = std::move(result); });
  }
  /// Returns how many requests the login has cost the backend.
  int log_in(const std::string& user, std::optional<std::string> password = "right") {
    begin(user, std::move(password));
    return remote->answer();
  }
  int enter() {
    static_cast<void>(access->require_vhost(*who, "v"));
    return remote->answer();
  }

  metadata::Catalogue catalogue;
  std::shared_ptr<HeldBackend> remote{std::make_shared<HeldBackend>()};
  std::unique_ptr<Access> access;
  Result<Identity> who{pending_error()};
  Millis now{1};
};

TEST_F(LoginChainTest, a_failure_passes_the_login_to_the_next_backend) {
  use({{{remote}}, {}});
  begin("local", std::nullopt);
  EXPECT_TRUE(is_pending(who.error()));
  remote->answer();
  ASSERT_TRUE(who);
  EXPECT_TRUE(who->remote);
  remote->down = true;
  log_in("local", std::nullopt);
  ASSERT_TRUE(who);
  EXPECT_FALSE(who->external);
  log_in("ann");
  ASSERT_FALSE(who);
  EXPECT_EQ(who.error().code, Errc::unavailable);
}

TEST_F(LoginChainTest, both_halves_must_accept_and_their_tags_add_up) {
  use({{{remote}, Backend{}}});
  log_in("ann");
  EXPECT_FALSE(who);
  log_in("local");
  ASSERT_TRUE(who);
  EXPECT_FALSE(who->remote);
  EXPECT_EQ(access->tags(*who), (std::vector<std::string>{"management", "monitoring"}));
  EXPECT_FALSE(access->logins().resumes_session("local", true));

  use({{{}, Backend{remote}}});
  EXPECT_EQ(log_in("ann", std::nullopt), 0);
  EXPECT_FALSE(who);
  EXPECT_EQ(log_in("local", std::nullopt), 1);
  EXPECT_TRUE(remote->requests.back().authorize_only);
  ASSERT_TRUE(who);
  EXPECT_EQ(enter(), 1);
  EXPECT_EQ(access->tags(*who), (std::vector<std::string>{"monitoring", "management"}));
}

TEST_F(LoginChainTest, a_token_expires_even_if_the_permissions_are_internal) {
  TokenLogin token;
  token.expires_s = 7;
  remote->token = std::make_shared<TokenLogin>(token);
  use({{{remote}, Backend{}}});
  log_in("local");
  ASSERT_TRUE(who);
  EXPECT_FALSE(who->token);
  EXPECT_EQ(who->expires_s(), 7);
  token.expires_s = 9;
  remote->token = std::make_shared<TokenLogin>(token);
  access->logins().renew(*who, "right", {true}, 0,
                         [this](Result<Identity> next) { who = std::move(next); });
  EXPECT_EQ(remote->answer(), 1);
  ASSERT_TRUE(who);
  EXPECT_EQ(who->expires_s(), 9);
}

TEST_F(LoginChainTest, limits_to_localhost) {
  use({{{nullptr, true}}});
  begin("local", std::nullopt, false);
  EXPECT_FALSE(who);
  EXPECT_FALSE(access->logins().resumes_session("local", false));
  begin("local", std::nullopt, true);
  EXPECT_TRUE(who);
  use({{{remote}}});
  begin("guest", "right", false);
  remote->answer();
  ASSERT_FALSE(who);
  EXPECT_EQ(who.error().code, Errc::permission_denied);
}

TEST_F(LoginChainTest, a_connection_forgets_refusals_and_keeps_grants) {
  use({{{remote}}});
  log_in("ann");
  remote->down = true;
  EXPECT_EQ(enter(), 1);
  EXPECT_EQ(access->require_vhost(*who, "v").error().code, Errc::permission_denied);
  remote->down = false;
  who->remote->forget_refusals();
  EXPECT_EQ(enter(), 1);
  who->remote->forget_refusals();
  EXPECT_TRUE(access->require_vhost(*who, "v"));
  who->remote->forget_answers();
  EXPECT_EQ(enter(), 1);
}

TEST_F(LoginChainTest, waiting_logins_are_bounded_and_a_cause_is_reported_once) {
  std::vector<std::string> reports;
  use({{{std::make_shared<BoundedBackend>(
      remote, BoundedBackend::Links{"held", [this] { return now; },
                                    [&](const std::string& text) { reports.push_back(text); }})}}});
  for (std::size_t i = 0; i < BoundedBackend::kWaitingMax; ++i) begin("ann", "right");
  EXPECT_TRUE(is_pending(who.error()));
  begin("ann", "right");
  EXPECT_EQ(who.error().code, Errc::unavailable);
  remote->down = true;
  EXPECT_EQ(remote->answer(), static_cast<int>(BoundedBackend::kWaitingMax));
  ASSERT_EQ(reports.size(), 2U);
  EXPECT_EQ(reports[1], "the login backend held has failed: no answer");
  now += BoundedBackend::kReportEveryMs;
  log_in("ann");
  EXPECT_EQ(reports.size(), 3U);

  remote->down = false;
  begin("ann", "right");
  access->logins().stop();
  remote->answer();
  ASSERT_FALSE(who);
  EXPECT_EQ(who.error().text, "the broker on this node is stopped");
}

TEST_F(LoginChainTest, answers_last_until_their_time_ends_or_the_cache_is_cleared) {
  use_cache({1000});
  const auto connect = [this] {
    const int logins = log_in("ann");
    return logins + enter();
  };
  EXPECT_EQ(connect(), 2);
  now += 999;
  EXPECT_EQ(connect(), 0);
  now += 1;
  EXPECT_EQ(connect(), 2);
  access->logins().clear_caches();
  EXPECT_EQ(connect(), 2);
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(log_in("ann", "other"), 1);
    EXPECT_FALSE(who);
  }
  EXPECT_EQ(log_in("annr", "ight"), 1);

  begin("bob", "right");
  access->logins().clear_caches();
  remote->answer();
  EXPECT_EQ(log_in("bob"), 1) << "the answer is older than the clearing";
}

TEST_F(LoginChainTest, refusals_may_be_kept_and_failures_never_are) {
  use_cache({1000, true});
  EXPECT_EQ(log_in("ann", std::nullopt), 1);
  EXPECT_EQ(log_in("ann", ""), 1) << "an empty password differs from none";
  EXPECT_EQ(log_in("ann", ""), 0);
  EXPECT_FALSE(who);
  remote->down = true;
  EXPECT_EQ(log_in("ann"), 1);
  remote->down = false;
  EXPECT_EQ(log_in("ann"), 1);
  remote->grants = false;
  EXPECT_EQ(enter(), 1);
  log_in("ann");
  EXPECT_EQ(enter(), 0);
  EXPECT_FALSE(access->require_vhost(*who, "v"));
}

TEST_F(LoginChainTest, the_oldest_answer_makes_room) {
  use_cache({1000, false, 2});
  for (const char* user : {"a", "b", "c"}) EXPECT_EQ(log_in(user), 1);
  EXPECT_EQ(log_in("c"), 0);
  EXPECT_EQ(log_in("b"), 0);
  EXPECT_EQ(log_in("a"), 1);
}

}  // namespace
}  // namespace warren::access

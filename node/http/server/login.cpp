#include "node/http/server/login.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "node/http/protocol/session.h"
#include "node/http/server/logouts.h"

namespace warren::http {

namespace {

constexpr std::size_t kVhostsAskedAtOnce = 32;

void ask_backends(broker::Broker& broker, const Request& request, const access::SaslClaim& claim,
                  LoginDone done) {
  broker.access().logins().log_in(claim, {request.loopback, request.peer_host},
                                  broker.wall_ms() / 1000, std::move(done),
                                  access::LoginPort::http);
}

void resume_session(broker::Broker& broker, std::string_view secret, const Request& request,
                    LoginDone done) {
  const std::optional<CookieSession> session = session_of(broker, secret, request);
  if (session && session->password)
    return ask_backends(broker, request, {session->user, *session->password}, std::move(done));
  if (auto usable = broker.access().logins().check_catalogue(); !usable)
    return done(usable.error());
  if (session && broker.access().logins().resumes_session(session->user, request.loopback))
    return done(access::Identity(session->user));
  done(make_error(Errc::unauthenticated, "no credentials"));
}

}  // namespace

std::optional<CookieSession> session_of(const broker::Broker& broker, std::string_view secret,
                                        const Request& request) {
  const Sessions sessions(secret);
  const std::int64_t now_s = broker.wall_ms() / 1000;
  CookieSession session{.cookie = std::string(sessions.find(request.cookie))};
  if (auto sealed = sessions.unseal(session.cookie, now_s)) {
    session.user = std::move(sealed->first);
    session.password = std::move(sealed->second);
  } else {
    session.user = Sessions::user_of(session.cookie).value_or("");
    const auto* user = broker.catalogue().find_user(session.user);
    if (user == nullptr || !sessions.valid(session.cookie, user->password_hash, now_s))
      return std::nullopt;
  }
  session.until_s = sessions.until_s(session.cookie);
  if (Logouts(broker.catalogue(), session.user).has_ended(session.cookie, session.until_s))
    return std::nullopt;
  return session;
}

std::optional<access::SaslClaim> claim_of(const Request& request) {
  if (const auto token = parse_bearer(request.authorization))
    return access::SaslClaim{"", std::string(*token)};
  if (auto basic = parse_basic(request.authorization))
    return access::SaslClaim{std::move(basic->first), std::move(basic->second)};
  return std::nullopt;
}

void check_login(broker::Broker& broker, std::weak_ptr<const void> life, const Request& request,
                 const access::SaslClaim& claim, LoginDone done) {
  ask_backends(broker, request, claim,
               [&broker, life = std::move(life), host = request.peer_host, claimed = claim.user,
                done = std::move(done)](Result<access::Identity> who) {
                 if (life.expired())
                   return done(make_error(Errc::unavailable, "the broker on this node is stopped"));
                 broker.logins().add({host, who ? who->name : claimed, "http"}, who.has_value());
                 done(std::move(who));
               });
}

void identify(broker::Broker& broker, std::weak_ptr<const void> life, std::string_view secret,
              const Request& request, bool repeated, LoginDone done) {
  if (const auto claim = claim_of(request)) {
    if (repeated) return ask_backends(broker, request, *claim, std::move(done));
    return check_login(broker, std::move(life), request, *claim, std::move(done));
  }
  if (request.cookie.empty()) return done(make_error(Errc::unauthenticated, "no credentials"));
  resume_session(broker, secret, request, std::move(done));
}

bool depends_on_vhosts(std::string_view pattern) {
  // A live view is dispatched again with the route that it shows.
  static constexpr auto kIndependent = std::to_array<std::string_view>(
      {"/auth", "/cluster-name", "/deprecated-features", "/extensions", "/global-parameters",
       "/health", "/live", "/nodes", "/user-limits", "/version", "/whoami"});
  if (pattern.starts_with("/health/checks/quorum-queues-without-elected-leaders")) return true;
  return std::ranges::none_of(
      kIndependent, [pattern](std::string_view each) { return pattern.starts_with(each); });
}

void ask_about_vhosts(const std::shared_ptr<access::RemoteLogin>& login,
                      std::vector<std::string> vhosts, std::function<void()> then) {
  // The open questions are at the end of the list. Each answer makes room for another question.
  for (std::size_t open = 0; open < std::min(vhosts.size(), kVhostsAskedAtOnce);) {
    std::string& vhost = vhosts[vhosts.size() - 1 - open];
    if (login->allows_vhost(vhost).has_value()) {
      vhost.swap(vhosts.back());
      vhosts.pop_back();
    } else {
      ++open;
    }
  }
  if (vhosts.empty()) return then();
  login->when_answered([login, vhosts = std::move(vhosts), then = std::move(then)]() mutable {
    ask_about_vhosts(login, std::move(vhosts), std::move(then));
  });
}

}  // namespace warren::http

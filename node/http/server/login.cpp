#include "node/http/server/login.h"

#include <utility>

namespace warren::http {

std::optional<access::SaslClaim> claim_of(const Request& request) {
  if (const auto token = parse_bearer(request.authorization))
    return access::SaslClaim{"", std::string(*token)};
  if (auto basic = parse_basic(request.authorization))
    return access::SaslClaim{std::move(basic->first), std::move(basic->second)};
  return std::nullopt;
}

void check_login(broker::Broker& broker, std::weak_ptr<const void> life, const Request& request,
                 const access::SaslClaim& claim, LoginDone done) {
  broker.access().log_in(
      claim, request.loopback, broker.wall_ms() / 1000,
      [&broker, life = std::move(life), host = request.peer_host, claimed = claim.user,
       done = std::move(done)](Result<access::Identity> who) {
        if (life.expired())
          return done(make_error(Errc::unavailable, "the broker on this node is stopped"));
        broker.logins().add({host, who ? who->name : claimed, "http"}, who.has_value());
        done(std::move(who));
      });
}

void ask_about_vhosts(const std::shared_ptr<access::RemoteLogin>& login,
                      std::vector<std::string> vhosts, std::function<void()> then) {
  while (!vhosts.empty() && login->allows_vhost(vhosts.back()).has_value()) vhosts.pop_back();
  if (vhosts.empty()) return then();
  login->when_answered([login, vhosts = std::move(vhosts), then = std::move(then)]() mutable {
    ask_about_vhosts(login, std::move(vhosts), std::move(then));
  });
}

}  // namespace warren::http

#include "node/access/earlier_grants.h"

#include <utility>

namespace warren::access {

std::shared_ptr<RemoteLogin> EarlierGrants::login_for(const std::shared_ptr<RemoteBackend>& backend,
                                                      RemoteUser user, const LoginOrigin& origin) {
  RemoteUser owner{user.name, user.tags};
  const auto grants = std::make_shared<EarlierGrants>(backend, std::move(user));
  owner.state = grants;  // a RemoteLogin owns its user's state, but not its backend
  return std::make_shared<RemoteLogin>(grants, std::move(owner), origin);
}

EarlierGrants::EarlierGrants(std::weak_ptr<RemoteBackend> backend, RemoteUser user)
    : backend_(std::move(backend)), user_(std::move(user)) {}

void EarlierGrants::authenticate(const LoginRequest& /*request*/, LoginDone done) {
  done(make_error(Errc::unauthenticated, "this backend only checks permissions"));
}

void EarlierGrants::authorize(const RemoteUser& /*user*/, const PermissionQuestion& question,
                              AnswerDone done) {
  const auto backend = backend_.lock();
  if (!backend) return done(false);
  backend->authorize(
      user_, question,
      [self = shared_from_this(), question, done = std::move(done)](const Result<bool>& granted) {
        if (!granted && self->grants_.contains(question)) return done(true);
        if (granted) self->note(question, *granted);
        done(granted);
      });
}

void EarlierGrants::note(const PermissionQuestion& question, bool granted) {
  if (!granted) {
    const auto revoked = grants_.find(question);
    if (revoked == grants_.end()) return;
    std::erase(order_, revoked);
    grants_.erase(revoked);
    return;
  }
  if (const auto added = grants_.insert(question); added.second) order_.push_back(added.first);
  if (order_.size() <= RemoteLogin::kAnswersMax) return;
  // The first grants stay, because those of an MQTT will are among them and are needed last.
  constexpr std::ptrdiff_t kFirstGrants = 8;
  const auto oldest = order_.begin() + kFirstGrants;
  grants_.erase(*oldest);
  order_.erase(oldest);
}

}  // namespace warren::access

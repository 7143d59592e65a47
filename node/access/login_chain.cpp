#include "node/access/login_chain.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/metadata/catalogue.h"
#include "node/access/earlier_grants.h"
#include "node/access/passwords.h"

namespace warren::access {

namespace {

Error login_refusal(std::string text) { return make_error(Errc::unauthenticated, std::move(text)); }

Result<RemoteUser> ask_catalogue(const metadata::Catalogue& catalogue, const Backend& backend,
                                 const LoginRequest& request) {
  const std::string& user = request.user;
  if (backend.loopback_only && !request.origin.loopback)
    return login_refusal(
        fmt::format("user '{}' - internal_loopback accepts only clients on localhost", user));
  const metadata::UserDef* found = catalogue.find_user(user);
  bool right = true;
  if (request.password && !request.authorize_only) {
    const std::string& password = *request.password;
    if (password.empty())
      return login_refusal(fmt::format("user '{}' tried to log in with an empty password", user));
    // An unknown user costs as much time as a known one.
    right = found != nullptr
                ? verify_password(found->hashing_algorithm, found->password_hash, password)
                : verify_password(kDefaultHashing, std::string(48, 'A'), password);
  }
  if (found == nullptr && request.authorize_only)
    return login_refusal(fmt::format("user '{}' does not exist in the internal backend", user));
  if (found == nullptr || !right)
    return login_refusal(fmt::format("user '{}' - invalid credentials", user));
  return RemoteUser{user, found->tags};
}

Error outdated_catalogue() {
  return make_error(Errc::unavailable,
                    "this node has not applied the cluster's latest changes of the metadata");
}

void for_each_remote(const LoginOptions& options, void (RemoteBackend::*action)()) {
  for (const auto* steps : {&options.backends, &options.http_backends})
    for (const LoginStep& step : *steps) {
      if (step.authn.remote) (*step.authn.remote.*action)();
      if (step.authz && step.authz->remote) (*step.authz->remote.*action)();
    }
}

}  // namespace

struct LoginChain::Shared {
  const metadata::Catalogue& catalogue;
  LoginOptions options;
  bool stopped{false};
  CatalogueWatch watch{};

  metadata::Freshness freshness() const {
    return watch.freshness ? watch.freshness() : metadata::Freshness();
  }
  const std::vector<LoginStep>& steps(LoginPort port) const {
    const bool own = port == LoginPort::http && !options.http_backends.empty();
    return own ? options.http_backends : options.backends;
  }
  bool allows_host(std::string_view user, bool peer_is_loopback) const {
    return peer_is_loopback || !options.loopback_users.contains(user);
  }
};

/// One login on its way through the steps from `first` to before `end`. Owner: the callback of the
/// backend for which it waits.
class LoginChain::Run : public std::enable_shared_from_this<Run> {
 public:
  Run(const std::shared_ptr<Shared>& chain, LoginPort port, LoginRequest request, std::size_t first,
      std::size_t end, Done done)
      : chain_(chain),
        steps_(chain->steps(port)),
        request_(std::move(request)),
        at_(first),
        end_(std::min(end, steps_.size())),
        done_(std::move(done)) {}

  /// Tries the first step once the catalogue can be trusted.
  void start() {
    const auto chain = chain_.lock();
    if (!chain || chain->stopped)
      return done_(make_error(Errc::unavailable, "the broker on this node is stopped"));
    const metadata::Freshness freshness = chain->freshness();
    if (freshness.is_worth_waiting)
      return chain->watch.await([self = shared_from_this()] { self->start(); });
    if (freshness.knows_newer) return done_(outdated_catalogue());
    try_step();
  }

  void try_step() {
    // The backend that has failed might have accepted the login.
    if (at_ >= end_ && has_failed_) return done_(make_error(Errc::unavailable, why_));
    if (at_ >= end_)
      return done_(login_refusal(why_.empty() ? "no usable authentication backend is set" : why_));
    ask(steps_[at_].authn, request_, &Run::authenticated);
  }

 private:
  using Next = void (Run::*)(RemoteUser);

  void ask(const Backend& backend, const LoginRequest& request, Next next) {
    if (!backend.remote)
      return answered(ask_catalogue(chain_.lock()->catalogue, backend, request), next);
    backend.remote->authenticate(request,
                                 [self = shared_from_this(), next](Result<RemoteUser> user) {
                                   self->answered(std::move(user), next);
                                 });
  }

  void answered(Result<RemoteUser> user, Next next) {
    if (chain_.expired() || chain_.lock()->stopped)
      return done_(make_error(Errc::unavailable, "the broker on this node is stopped"));
    if (user) return (this->*next)(std::move(*user));
    why_ += (why_.empty() ? "" : "; ") + user.error().text;
    has_failed_ = has_failed_ || user.error().code != Errc::unauthenticated;
    ++at_;
    try_step();
  }

  void authenticated(RemoteUser user) {
    const auto& authz = steps_[at_].authz;
    proven_ = user;
    if (!authz) return authorized(std::move(user));
    LoginRequest request = request_;
    request.user = user.name;
    request.authorize_only = true;
    ask(*authz, request, &Run::authorized);
  }

  void authorized(RemoteUser user) {
    if (!chain_.lock()->allows_host(proven_.name, request_.origin.loopback))
      return done_(
          make_error(Errc::permission_denied,
                     fmt::format("user '{}' can only connect via localhost", proven_.name)));
    const LoginStep& step = steps_[at_];
    const auto& rights = step.authz ? step.authz->remote : step.authn.remote;
    Identity who(proven_.name);
    who.step = at_;
    who.external = step.authn.remote || rights;
    who.token = user.token;
    who.credential = proven_.token ? proven_.token : user.token;
    if (step.authz && who.external) who.added_tags = proven_.tags;
    if (rights && !user.token) {
      for (const std::string& tag : who.added_tags)
        if (std::ranges::find(user.tags, tag) == user.tags.end()) user.tags.push_back(tag);
      who.remote = EarlierGrants::login_for(rights, std::move(user), request_.origin);
    }
    done_(std::move(who));
  }

  const std::weak_ptr<Shared> chain_;
  const std::vector<LoginStep>& steps_;  // valid while chain_ is
  const LoginRequest request_;
  std::size_t at_;
  const std::size_t end_;
  const Done done_;
  RemoteUser proven_;  // the answer of the current step's `authn`
  std::string why_;    // the refusals so far
  bool has_failed_{false};
};

LoginChain::LoginChain(const metadata::Catalogue& catalogue, LoginOptions options)
    : shared_(std::make_shared<Shared>(Shared{catalogue, std::move(options)})) {}

void LoginChain::watch_catalogue(CatalogueWatch watch) { shared_->watch = std::move(watch); }

Result<void> LoginChain::check_catalogue() const {
  if (shared_->freshness().knows_newer) return outdated_catalogue();
  return {};
}

void LoginChain::log_in(const SaslClaim& claim, LoginOrigin origin, std::int64_t now_s, Done done,
                        LoginPort port) const {
  LoginRequest request{claim.user, claim.password, false, std::move(origin), now_s};
  if (!claim.password && claim.anonymous && !shared_->options.anonymous_password.empty())
    request.password = shared_->options.anonymous_password;
  const std::size_t end = shared_->steps(port).size();
  std::make_shared<Run>(shared_, port, std::move(request), 0, end, std::move(done))->start();
}

void LoginChain::renew(const Identity& who, std::string_view secret, LoginOrigin origin,
                       std::int64_t now_s, Done done) const {
  if (!who.credential) return done(who);
  Done compare = [name = who.name, remote = who.remote,
                  done = std::move(done)](Result<Identity> next) {
    if (next && next->name != name)
      return done(make_error(Errc::permission_denied,
                             fmt::format("the new token is of user '{}'", next->name)));
    // The backend's answers may depend on the tags, so they are kept only if the tags are the same.
    if (next && next->remote && remote && next->remote->tags() == remote->tags())
      next->remote = remote;
    done(std::move(next));
  };
  LoginRequest request{who.name, std::string(secret), false, std::move(origin), now_s};
  std::make_shared<Run>(shared_, LoginPort::messaging, std::move(request), who.step, who.step + 1,
                        std::move(compare))
      ->try_step();
}

bool LoginChain::resumes_session(std::string_view user, bool peer_is_loopback) const {
  const auto is_internal = [&](const Backend& backend) {
    return !backend.remote && (peer_is_loopback || !backend.loopback_only);
  };
  return shared_->allows_host(user, peer_is_loopback) &&
         std::ranges::any_of(shared_->steps(LoginPort::http), [&](const LoginStep& step) {
           return is_internal(step.authn) && (!step.authz || is_internal(*step.authz));
         });
}

void LoginChain::change_loopback_users(std::set<std::string, std::less<>> users) {
  shared_->options.loopback_users = std::move(users);
}

void LoginChain::clear_caches() const {
  for_each_remote(shared_->options, &RemoteBackend::clear_cache);
}

void LoginChain::stop() const {
  shared_->stopped = true;
  for_each_remote(shared_->options, &RemoteBackend::stop);
}

}  // namespace warren::access

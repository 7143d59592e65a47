#include "node/app/login_backends.h"

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "node/access/bounded_backend.h"
#include "node/access/caching_backend.h"
#include "node/config/http_auth_settings.h"
#include "node/config/login_settings.h"
#include "node/config/protection_settings.h"
#include "node/logins/http/http_backend.h"
#include "node/logins/ldap/ldap_backend.h"
#include "node/logins/oauth/oauth_backend.h"
#include "node/net/loop.h"
#include "node/outbound/curl_client.h"

namespace warren::server {

namespace {

using BackendRef = std::shared_ptr<access::RemoteBackend>;

class LoginBackendMaker {
 public:
  LoginBackendMaker(const config::ProtectionSettings& settings, Loop& loop, Logger& log)
      : settings_(settings), loop_(loop), log_(log) {}

  Result<std::vector<access::LoginStep>> chain(const std::vector<config::LoginStepSetting>& given) {
    std::vector<access::LoginStep> steps;
    for (const config::LoginStepSetting& step : given) {
      auto authn = backend(step.authn);
      if (!authn) return authn.error();
      steps.push_back({std::move(*authn)});
      if (step.authz == step.authn) continue;
      auto authz = backend(step.authz);
      if (!authz) return authz.error();
      steps.back().authz = std::move(*authz);
    }
    return steps;
  }

 private:
  Result<access::Backend> backend(const config::BackendSetting& wanted) {
    if (wanted.name.starts_with("internal"))
      return access::Backend{nullptr, wanted.name == "internal_loopback"};
    const auto steady_ms = [&loop = loop_] { return loop.steady_ms(); };
    BackendRef& plain = plain_[wanted.name];
    if (!plain) {
      access::BoundedBackend::Links links{
          wanted.name, steady_ms,
          [&log = log_](const std::string& text) { log.error(LogArea::general, "{}", text); }};
      auto made = make(wanted.name, links.needs);
      if (!made) return made.error();
      plain = std::make_shared<access::BoundedBackend>(std::move(*made), std::move(links));
    }
    if (!wanted.cached) return access::Backend{plain};
    BackendRef& cached = cached_[wanted.name];
    if (!cached)
      cached = std::make_shared<access::CachingBackend>(
          plain,
          access::CachingBackend::Options{settings_.logins->cache_ttl_ms,
                                          settings_.logins->cache_refusals},
          steady_ms);
    return access::Backend{cached};
  }

  /// `needs` receives what must outlive the backend.
  Result<BackendRef> make(const std::string& name, std::shared_ptr<void>& needs) {
    if (name == "oauth2" && settings_.oauth) return make_oauth(needs);
    if (name == "http" && settings_.http_auth)
      return logins::make_http_backend(*settings_.http_auth,
                                       outbound::make_curl_client(loop_.turns().post),
                                       outbound::make_curl_client(loop_.turns().post));
    if (name == "ldap" && settings_.ldap) {
      auto ldap = logins::make_ldap_backend(settings_.ldap, loop_.turns().post, log_);
      if (!ldap) return ldap.error();
      return BackendRef(std::move(*ldap));
    }
    return make_error(Errc::invalid_argument, "the login backend " + name + " has no settings");
  }

  Result<BackendRef> make_oauth(std::shared_ptr<void>& needs) {
    const std::shared_ptr<outbound::HttpClient> http =
        outbound::make_curl_client(loop_.turns().post);
    needs = http;
    const auto after = [&loop = loop_](Millis delay_ms, std::function<void()> work) {
      const auto timer = std::make_shared<boost::asio::steady_timer>(
          loop.io(), std::chrono::milliseconds(delay_ms));
      timer->async_wait(
          [timer, work = std::move(work)](const boost::system::error_code&) { work(); });
    };
    const auto in_slices = [&loop = loop_](std::function<bool()> step) {
      loop.background_tasks().add("waiting tokens", std::move(step));
    };
    return logins::make_oauth_backend(*settings_.oauth, {*http, loop_, log_, after, in_slices});
  }

  const config::ProtectionSettings& settings_;
  Loop& loop_;
  Logger& log_;
  std::map<std::string, BackendRef> plain_, cached_;
};

}  // namespace

Result<void> add_login_backends(const config::ProtectionSettings& settings, Loop& loop, Logger& log,
                                access::LoginOptions& options) {
  if (!settings.logins) return {};
  LoginBackendMaker maker(settings, loop, log);
  auto messaging = maker.chain(settings.logins->steps);
  if (!messaging) return messaging.error();
  auto http = maker.chain(settings.logins->http_steps);
  if (!http) return http.error();
  options.backends = std::move(*messaging);
  options.http_backends = std::move(*http);
  return {};
}

}  // namespace warren::server

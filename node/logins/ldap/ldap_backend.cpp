#include "node/logins/ldap/ldap_backend.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "node/logins/ldap/decisions.h"
#include "node/logins/ldap/worker_pool.h"

namespace warren::logins::ldap {

namespace {

/// The callbacks of unanswered requests. They hold objects of the broker's thread, so the workers
/// know only their numbers.
template <class Value>
class Callbacks {
 public:
  std::uint64_t add(std::function<void(Result<Value>)> done) {
    waiting_.emplace(++last_, std::move(done));
    return last_;
  }
  void answer(std::uint64_t number, const Result<Value>& result) {
    waiting_.extract(number).mapped()(result);
  }

 private:
  std::map<std::uint64_t, std::function<void(Result<Value>)>> waiting_;
  std::uint64_t last_{0};
};

class LdapBackend final : public access::RemoteBackend {
 public:
  LdapBackend(std::shared_ptr<const config::LdapSettings> settings, TlsContext tls,
              WorkerPool::Post post, Logger& log)
      : settings_(std::move(settings)),
        log_(log),
        pool_(settings_, std::move(tls), std::move(post)) {}

  void authenticate(const access::LoginRequest& request, LoginDone done) override {
    const std::uint64_t number = logins_.add(std::move(done));
    pool_.submit(
        WorkerPool::Kind::login,
        [this, number, request, settings = settings_](ServerDirectory& directory) {
          auto user = log_in(*settings, directory, request);
          std::vector<std::string> lines = directory.finish();
          if (settings->log_decisions)
            lines.push_back(fmt::format("LDAP login of '{}': {}", request.user, verdict_of(user)));
          return [this, number, user = std::move(user), lines = std::move(lines)] {
            write(lines);
            logins_.answer(number, user);
          };
        },
        [this, number](const Error& error) { logins_.answer(number, error); });
  }

  void authorize(const access::RemoteUser& user, const access::PermissionQuestion& question,
                 AnswerDone done) override {
    const config::LdapQuery& query = query_for(*settings_, question);
    if (query.kind == config::LdapQuery::Kind::constant && !settings_->log_decisions)
      return done(query.value);
    const std::uint64_t number = checks_.add(std::move(done));
    pool_.submit(
        WorkerPool::Kind::check,
        [this, number, user, question, settings = settings_](ServerDirectory& directory) {
          auto granted = permits(*settings, directory, user, question);
          std::vector<std::string> lines = directory.finish();
          if (settings->log_decisions)
            lines.push_back(fmt::format("LDAP check of {} for '{}': {}", describe(question),
                                        user.name, verdict_of(granted)));
          return [this, number, granted = std::move(granted), lines = std::move(lines)] {
            write(lines);
            checks_.answer(number, granted);
          };
        },
        [this, number](const Error& error) { checks_.answer(number, error); });
  }

 private:
  static std::string verdict_of(const Result<access::RemoteUser>& user) {
    if (!user) return user.error().text;
    std::string tags;
    for (const std::string& tag : user->tags) tags += (tags.empty() ? "" : " ") + tag;
    return fmt::format("accepted with the tags [{}]", tags);
  }

  static std::string verdict_of(const Result<bool>& granted) {
    if (!granted) return granted.error().text;
    return *granted ? "granted" : "denied";
  }

  void write(const std::vector<std::string>& lines) {
    for (std::string line : lines) {
      std::replace_if(
          line.begin(), line.end(), [](unsigned char c) { return c < ' '; }, '?');
      log_.info(LogArea::access, "{}", line);
    }
  }

  const std::shared_ptr<const config::LdapSettings> settings_;
  Logger& log_;
  Callbacks<access::RemoteUser> logins_;
  Callbacks<bool> checks_;
  WorkerPool pool_;
};

}  // namespace

}  // namespace warren::logins::ldap

namespace warren::logins {

Result<std::unique_ptr<access::RemoteBackend>> make_ldap_backend(
    std::shared_ptr<const config::LdapSettings> settings,
    std::function<void(std::function<void()>)> post, Logger& log) {
  if (!settings) return make_error(Errc::invalid_argument, "the LDAP settings are not valid");
  ldap::TlsContext tls;
  if (settings->encryption != config::LdapSettings::Encryption::none) {
    auto context = ldap::make_tls_context(settings->tls);
    if (!context) return context.error();
    tls = std::move(*context);
  }
  return std::unique_ptr<access::RemoteBackend>(std::make_unique<ldap::LdapBackend>(
      std::move(settings), std::move(tls), std::move(post), log));
}

}  // namespace warren::logins

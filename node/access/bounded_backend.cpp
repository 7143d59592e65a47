#include "node/access/bounded_backend.h"

#include <fmt/format.h>

#include <utility>

namespace warren::access {

namespace {

constexpr std::size_t kReportedCausesMax = 32;

}  // namespace

BoundedBackend::BoundedBackend(std::shared_ptr<RemoteBackend> backend, Links links)
    : links_(std::move(links)), backend_(std::move(backend)) {}

Error BoundedBackend::failed(const Error& cause) {
  const Millis now = links_.steady_ms();
  std::erase_if(reported_, [now](const auto& each) { return now - each.second >= kReportEveryMs; });
  if (reported_.size() < kReportedCausesMax && reported_.emplace(cause.text, now).second)
    links_.report(fmt::format("the login backend {} has failed: {}", links_.name, cause.text));
  return make_error(cause.code, fmt::format("the backend {} has failed", links_.name));
}

Error BoundedBackend::not_asked() {
  if (stopped_) return make_error(Errc::unavailable, "the broker on this node is stopping");
  return failed(make_error(Errc::exhausted,
                           fmt::format("{} requests are waiting for it already", kWaitingMax)));
}

void BoundedBackend::authenticate(const LoginRequest& request, LoginDone done) {
  if (stopped_ || logins_.size() >= kWaitingMax) return done(not_asked());
  logins_.emplace(++last_id_, std::move(done));
  backend_->authenticate(request, [this, id = last_id_](Result<RemoteUser> user) {
    const auto waiting = logins_.extract(id);
    if (waiting.empty()) return;
    if (!user && user.error().code != Errc::unauthenticated)
      return waiting.mapped()(failed(user.error()));
    waiting.mapped()(std::move(user));
  });
}

void BoundedBackend::authorize(const RemoteUser& user, const PermissionQuestion& question,
                               AnswerDone done) {
  if (stopped_ || questions_.size() >= kWaitingMax) return done(not_asked());
  questions_.emplace(++last_id_, std::move(done));
  backend_->authorize(user, question, [this, id = last_id_](const Result<bool>& granted) {
    const auto waiting = questions_.extract(id);
    if (waiting.empty()) return;
    if (!granted) return waiting.mapped()(failed(granted.error()));
    waiting.mapped()(granted);
  });
}

void BoundedBackend::stop() {
  stopped_ = true;
  for (const auto& waiting : std::exchange(logins_, {})) waiting.second(not_asked());
  for (const auto& waiting : std::exchange(questions_, {})) waiting.second(not_asked());
  backend_->stop();
}

}  // namespace warren::access

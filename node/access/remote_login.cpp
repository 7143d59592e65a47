#include "node/access/remote_login.h"

#include <algorithm>
#include <utility>

#include "base/error_cause.h"

namespace warren::access {

Error pending_error() {
  return make_error(Errc::unavailable, "the authorisation backend has not answered yet",
                    Cause::backend_pending);
}

bool is_pending(const Error& error) { return error.cause == Cause::backend_pending; }

Error refusal_error(const RemoteLogin* remote, std::string text) {
  if (remote == nullptr || !remote->has_failed())
    return make_error(Errc::permission_denied, std::move(text));
  return make_error(Errc::permission_denied, text + ", because a login backend is unavailable",
                    Cause::backend_failed);
}

bool is_backend_failure(const Error& error) { return error.cause == Cause::backend_failed; }

RemoteLogin::RemoteLogin(std::weak_ptr<RemoteBackend> backend, RemoteUser user,
                         const LoginOrigin& origin)
    : backend_(std::move(backend)),
      user_(std::move(user)),
      host_(origin.host),
      client_id_(origin.client_id) {}

std::optional<bool> RemoteLogin::allows_vhost(std::string_view vhost) {
  PermissionQuestion question;
  question.vhost = vhost;
  question.client_id = client_id_;
  question.host = host_;
  return allows(question);
}

std::optional<bool> RemoteLogin::allows_resource(std::string_view vhost, Permission permission,
                                                 ResourceKind kind, std::string_view name) {
  return allows({PermissionQuestion::About::resource, std::string(vhost), permission, kind,
                 std::string(name), "", client_id_});
}

std::optional<bool> RemoteLogin::allows_topic(std::string_view vhost, Permission permission,
                                              std::string_view exchange,
                                              std::string_view routing_key) {
  return allows({PermissionQuestion::About::topic, std::string(vhost), permission,
                 ResourceKind::exchange, std::string(exchange), std::string(routing_key),
                 client_id_});
}

std::optional<bool> RemoteLogin::allows(const PermissionQuestion& question) {
  const auto backend = backend_.lock();
  if (!backend) return report(Answer::refused);
  const auto added = answers_.try_emplace(question, Answer::pending);
  const auto entry = added.first;
  if (!added.second) return report(entry->second);
  // If the backend answers synchronously, the waiting callers are not woken, because their calls
  // must not run inside this call. An open question keeps this login alive, because calls may still
  // wait for it after a new token has replaced it.
  const auto inside = std::make_shared<bool>(true);
  backend->authorize(user_, question,
                     [self = shared_from_this(), entry, inside](const Result<bool>& granted) {
                       self->keep_answer(entry, granted);
                       if (*inside) return;
                       for (const auto& then : std::exchange(self->waiting_, {})) then();
                     });
  *inside = false;
  return report(entry->second);
}

std::optional<bool> RemoteLogin::report(Answer answer) {
  has_failed_ = answer == Answer::failed;
  if (answer == Answer::pending) return std::nullopt;
  return answer == Answer::granted;
}

void RemoteLogin::keep_answer(Answers::iterator entry, const Result<bool>& granted) {
  entry->second = !granted ? Answer::failed : *granted ? Answer::granted : Answer::refused;
  has_refusals_ = has_refusals_ || entry->second != Answer::granted;
  // Answers about virtual hosts stand first and are not evicted, because a list of the HTTP API
  // needs all of them at once. The number of virtual hosts bounds them.
  const auto is_about_vhost = [](Answers::iterator each) {
    return each->first.about == PermissionQuestion::About::vhost;
  };
  if (is_about_vhost(entry)) return answered_.push_front(entry);
  answered_.push_back(entry);
  const auto oldest = std::partition_point(answered_.begin(), answered_.end(), is_about_vhost);
  if (static_cast<std::size_t>(answered_.end() - oldest) <= kAnswersMax) return;
  answers_.erase(*oldest);
  answered_.erase(oldest);
}

void RemoteLogin::forget_answers() {
  if (answers_.size() != answered_.size()) return;
  answered_.clear();
  answers_.clear();
  has_refusals_ = false;
}

void RemoteLogin::forget_refusals() {
  if (!has_refusals_ || answers_.size() != answered_.size()) return;
  std::erase_if(answered_,
                [](Answers::iterator entry) { return entry->second != Answer::granted; });
  std::erase_if(answers_, [](const auto& entry) { return entry.second != Answer::granted; });
  has_refusals_ = false;
}

}  // namespace warren::access

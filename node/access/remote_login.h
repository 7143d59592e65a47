#pragma once
// Logins and permissions that another system decides, such as an LDAP or HTTP server. Its answers
// come later, so a permission check may be pending: the caller waits and checks again.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "node/access/remote_backend.h"

namespace warren::access {

/// The login of one connection, with a cache of the backend's answers. Owner: the connection's
/// Identity.
class RemoteLogin : public std::enable_shared_from_this<RemoteLogin> {
 public:
  /// Beyond this number the oldest answer is forgotten, and asked for again when it is needed.
  static constexpr std::size_t kAnswersMax = 1024;

  RemoteLogin(std::weak_ptr<RemoteBackend> backend, RemoteUser user, const LoginOrigin& origin);

  const std::vector<std::string>& tags() const { return user_.tags; }
  // These functions return nullopt until the backend has answered.
  std::optional<bool> allows_vhost(std::string_view vhost);
  std::optional<bool> allows_resource(std::string_view vhost, Permission permission,
                                      ResourceKind kind, std::string_view name);
  std::optional<bool> allows_topic(std::string_view vhost, Permission permission,
                                   std::string_view exchange, std::string_view routing_key);
  /// Whether the last check was refused only because the backend has failed.
  bool has_failed() const { return has_failed_; }
  /// Calls `then` when the next answer arrives. Requires: a check has just returned "pending".
  void when_answered(std::function<void()> then) { waiting_.push_back(std::move(then)); }
  /// These two make later checks ask the backend again. They do nothing while a question is open,
  /// because the call that waits for it may need the earlier answers too.
  void forget_answers();
  void forget_refusals();

 private:
  enum class Answer : std::uint8_t { pending, granted, refused, failed };
  using Answers = std::map<PermissionQuestion, Answer>;

  std::optional<bool> allows(const PermissionQuestion& question);
  std::optional<bool> report(Answer answer);
  void keep_answer(Answers::iterator entry, const Result<bool>& granted);

  const std::weak_ptr<RemoteBackend> backend_;
  const RemoteUser user_;
  const std::string host_, client_id_;
  bool has_refusals_{false};
  bool has_failed_{false};
  Answers answers_;                         // includes the questions that are still unanswered
  std::deque<Answers::iterator> answered_;  // the oldest first
  std::vector<std::function<void()>> waiting_;
};

/// The result of a check whose answer has not come. A caller that cannot wait passes it on as a
/// refusal.
Error pending_error();
bool is_pending(const Error& error);
/// The permission_denied for the check that has just been made. `remote` may be null.
Error refusal_error(const RemoteLogin* remote, std::string text);
/// Whether that error comes from a failing backend, so that a later attempt may succeed.
bool is_backend_failure(const Error& error);

}  // namespace warren::access

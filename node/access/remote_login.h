#pragma once
// Logins and permissions that another system decides, such as an LDAP or HTTP server. Its answers
// come later, so a permission check may be pending: the caller waits and checks again.

#include <compare>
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
#include "node/access/sasl.h"
#include "node/access/token_login.h"

namespace warren::access {

enum class ResourceKind : std::uint8_t { queue, exchange };

struct PermissionQuestion {
  enum class About : std::uint8_t { vhost, resource, topic };
  About about{About::vhost};
  std::string vhost;
  Permission permission{Permission::read};  ///< for a resource or topic check
  ResourceKind kind{ResourceKind::exchange};
  std::string name;
  std::string routing_key, client_id;  ///< for a topic check
  // NOLINTNEXTLINE(modernize-use-nullptr): the generated code compares with 0.
  auto operator<=>(const PermissionQuestion&) const = default;
};

/// A backend calls each `done` once, on the broker's thread, either synchronously or later. A
/// backend that fails or times out answers with a refusal.
class RemoteBackend {
 public:
  virtual ~RemoteBackend() = default;
  /// Gives the user's tags. The text of an error is for the log.
  virtual void authenticate(const SaslClaim& claim,
                            std::function<void(Result<std::vector<std::string>>)> done) = 0;
  virtual void authorize(const std::string& user, const PermissionQuestion& question,
                         std::function<void(bool)> done) = 0;
};

/// The login of one connection, with a cache of the backend's answers. Owner: the connection's
/// Identity.
class RemoteLogin : public std::enable_shared_from_this<RemoteLogin> {
 public:
  /// Beyond this number the oldest answer is forgotten, and asked for again when it is needed.
  static constexpr std::size_t kAnswersMax = 1024;

  RemoteLogin(std::weak_ptr<RemoteBackend> backend, std::string user,
              std::vector<std::string> tags);

  const std::vector<std::string>& tags() const { return tags_; }
  // These functions return nullopt until the backend has answered.
  std::optional<bool> allows_vhost(std::string_view vhost);
  std::optional<bool> allows_resource(std::string_view vhost, Permission permission,
                                      ResourceKind kind, std::string_view name);
  std::optional<bool> allows_topic(std::string_view vhost, Permission permission,
                                   std::string_view exchange, std::string_view routing_key,
                                   std::string_view client_id);
  /// Calls `then` when the next answer arrives. Requires: a check has just returned "pending".
  void when_answered(std::function<void()> then) { waiting_.push_back(std::move(then)); }

 private:
  using Answers = std::map<PermissionQuestion, std::optional<bool>>;

  std::optional<bool> allows(const PermissionQuestion& question);
  void keep_answer(Answers::iterator entry, bool granted);

  const std::weak_ptr<RemoteBackend> backend_;
  const std::string user_;
  const std::vector<std::string> tags_;
  Answers answers_;                         // includes the questions that are still unanswered
  std::deque<Answers::iterator> answered_;  // the oldest first
  std::vector<std::function<void()>> waiting_;
};

/// The result of a check whose answer has not come. A caller that cannot wait passes it on as a
/// refusal.
Error pending_error();
bool is_pending(const Error& error);

}  // namespace warren::access

#pragma once
// Stands between one login and its remote backend. A connection asks about a permission again after
// it has opened a channel. If the backend fails then, the permission that it granted earlier still
// holds, so that an outage does not close the connection's other channels.

#include <deque>
#include <memory>
#include <set>

#include "node/access/remote_backend.h"
#include "node/access/remote_login.h"

namespace warren::access {

/// Owner: the RemoteLogin that login_for() returns.
class EarlierGrants final : public RemoteBackend,
                            public std::enable_shared_from_this<EarlierGrants> {
 public:
  /// Returns a login whose questions pass through a new EarlierGrants.
  static std::shared_ptr<RemoteLogin> login_for(const std::shared_ptr<RemoteBackend>& backend,
                                                RemoteUser user, const LoginOrigin& origin);

  EarlierGrants(std::weak_ptr<RemoteBackend> backend, RemoteUser user);

  /// Always fails, because this backend serves a user who has logged in already.
  void authenticate(const LoginRequest& request, LoginDone done) override;
  void authorize(const RemoteUser& user, const PermissionQuestion& question,
                 AnswerDone done) override;

 private:
  using Grants = std::set<PermissionQuestion>;

  void note(const PermissionQuestion& question, bool granted);

  const std::weak_ptr<RemoteBackend> backend_;
  const RemoteUser user_;
  Grants grants_;                       // at most RemoteLogin::kAnswersMax
  std::deque<Grants::iterator> order_;  // the oldest first
};

}  // namespace warren::access

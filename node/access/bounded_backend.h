#pragma once
// Stands in front of a remote backend. It limits the number of requests that wait for it, and
// reports each cause of failure at most once a minute.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/clock.h"
#include "node/access/remote_backend.h"

namespace warren::access {

class BoundedBackend final : public RemoteBackend {
 public:
  /// Logins and permission checks each have this limit, so that a flood of logins does not make
  /// the operations of connected clients fail.
  static constexpr std::size_t kWaitingMax = 12'000;
  static constexpr Millis kReportEveryMs = 60'000;

  struct Links {
    std::string name;  ///< of the backend, for the texts
    std::function<Millis()> steady_ms;
    std::function<void(const std::string&)> report;
    std::shared_ptr<void> needs{};  ///< outlives the backend, such as its HTTP client
  };

  BoundedBackend(std::shared_ptr<RemoteBackend> backend, Links links);

  void authenticate(const LoginRequest& request, LoginDone done) override;
  void authorize(const RemoteUser& user, const PermissionQuestion& question,
                 AnswerDone done) override;
  void stop() override;

 private:
  /// Reports a failure, and returns the error for the caller.
  Error failed(const Error& cause);
  Error not_asked();

  const Links links_;
  std::map<std::uint64_t, LoginDone> logins_;
  std::map<std::uint64_t, AnswerDone> questions_;
  std::uint64_t last_id_{0};
  std::map<std::string, Millis> reported_;  // when each cause was last reported
  bool stopped_{false};
  const std::shared_ptr<RemoteBackend> backend_;  // the last, because its callbacks use the others
};

}  // namespace warren::access

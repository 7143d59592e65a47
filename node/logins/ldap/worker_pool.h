#pragma once
// The threads on which the blocking LDAP operations run. Each has one connection.

#include <cstdint>
#include <functional>
#include <memory>

#include "node/logins/ldap/server_directory.h"

namespace warren::logins::ldap {

/// Starts threads on demand, up to the size of the pool. A thread ends when it has been idle for
/// `auth_ldap.idle_timeout`. Owner: the broker's thread.
class WorkerPool {
 public:
  using Completion = std::function<void()>;
  /// Runs on a worker, and returns what is to run on the owner's thread.
  using Work = std::function<Completion(ServerDirectory&)>;
  using Post = std::function<void(Completion)>;

  /// Each kind has its own queue, and leaves a quarter of the workers to the other. A free worker
  /// prefers a check.
  enum class Kind : std::uint8_t { check, login };

  static constexpr std::size_t kWaitingMax = 12'000;  ///< of each kind

  /// `post` is called from the workers, but never after the destructor has returned.
  WorkerPool(std::shared_ptr<const config::LdapSettings> settings, TlsContext tls, Post post);
  /// Cancels all work without waiting for a server. No completion runs afterwards.
  ~WorkerPool();
  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;

  /// `refuse` runs on the owner's thread instead of the work if too much work is waiting, or if no
  /// worker was free within `auth_ldap.timeout`.
  void submit(Kind kind, Work work, std::function<void(const Error&)> refuse);

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;
};

}  // namespace warren::logins::ldap

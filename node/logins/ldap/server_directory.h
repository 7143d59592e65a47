#pragma once
// A directory on the configured servers, with reconnection and failover.

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/net/name_watch.h"
#include "node/logins/ldap/directory.h"
#include "node/logins/ldap/server_connection.h"

namespace warren::logins::ldap {

/// The configured servers and their recent failures. All worker threads share one list.
class ServerList {
 public:
  ServerList(std::shared_ptr<const config::LdapSettings> settings, TlsContext tls);

  const config::LdapSettings& settings() const { return *settings_; }
  /// Returns the context for a new connection. Changed files are read again, and the last context
  /// stays if they cannot be used.
  TlsContext tls();
  /// Returns the servers' indexes in the configured order, with those last that failed recently.
  std::vector<std::size_t> order() const;
  void note_failure(std::size_t server);

 private:
  const std::shared_ptr<const config::LdapSettings> settings_;
  mutable std::mutex mutex_;
  TlsContext tls_;
  std::string tls_times_;  ///< of the files from which `tls_` was made
  std::vector<std::chrono::steady_clock::time_point> avoided_until_;
};

/// Keeps at most one connection. Owner: one worker thread.
class ServerDirectory final : public Directory {
 public:
  ServerDirectory(ServerList& servers, int cancel_fd) : servers_(servers), cancel_fd_(cancel_fd) {}

  Result<void> bind(const Account& account) override;
  Result<std::vector<Entry>> search(const Account& account, const Search& search) override;

  /// Ends a login or check, so that the next one binds again. Returns its lines for the log.
  std::vector<std::string> finish();

 private:
  using Operation = std::function<Result<void>()>;

  /// Runs the operation on the open connection, and then on each server until one answers.
  Result<void> run(const Operation& operation);
  Result<void> bind_connection(const Account& account);
  void close();
  void trace(std::string line);

  ServerList& servers_;
  const int cancel_fd_;
  std::unique_ptr<ServerConnection> connection_;
  std::optional<net::NameWatch> name_;  ///< of the connection's server
  std::size_t server_{0};
  bool was_idle_{false};  ///< the current login or check has not used the connection yet
  std::optional<Account> bound_;
  std::vector<std::string> trace_;
};

}  // namespace warren::logins::ldap

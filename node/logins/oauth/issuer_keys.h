#pragma once
// Keeps the signing keys of one issuer up to date.

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/config/oauth_settings.h"
#include "node/logins/oauth/issuer_links.h"
#include "node/logins/oauth/key_set.h"

namespace warren::logins {

/// Fetches the keys at the start, at intervals, and when no known key has signed a token. At most
/// one request runs at a time, and a failed one leaves the known keys in place. Owner: the broker's
/// thread, through a shared pointer.
class IssuerKeys : public std::enable_shared_from_this<IssuerKeys> {
 public:
  /// Tokens of unknown keys may cause this many fetches in a row, and then one in each
  /// kFetchPauseMs.
  static constexpr int kFetchBurst = 3;
  static constexpr Millis kFetchPauseMs = 5'000;
  static constexpr Millis kRetryMs = 30'000;
  /// This is below the default time limit of a client's handshake, so the client sees a refusal.
  static constexpr Millis kRequestTimeoutMs = 8'000;
  static constexpr std::size_t kAnswerBytesMax = 256 << 10;
  static constexpr std::size_t kWaitingMax = 1024;
  static constexpr std::size_t kLoggedCausesMax = 16;

  /// Requires: provider.fetches_keys().
  IssuerKeys(config::OAuthProviderSettings provider, Millis refresh_ms, IssuerLinks links);

  /// Starts a fetch, unless one is running.
  void fetch();
  /// Starts no further fetch.
  void stop() { stopped_ = true; }
  KeySet& keys() { return keys_; }
  /// Says why the last fetch failed. The text is empty after a success.
  const std::string& failure() const { return failure_; }

  /// Calls `then` when the issuer has been asked for the key of a token, which must have the form
  /// of one. Returns false, and drops `then`, if the issuer may not be asked now or too many logins
  /// wait.
  bool await_key(const std::string& id, const std::string& token, std::function<void()> then);

 private:
  struct Waiter {
    std::string key_id, token;
    std::function<void()> then;
    std::uint64_t fetch{0};  ///< the first one that begins after the login; others may lack its key
  };
  using BodyHandler = void (IssuerKeys::*)(const Result<std::string>&);

  bool may_await_fetch();
  bool take_fetch_allowance();
  void get(const std::string& url, BodyHandler handler);
  void discovered(const Result<std::string>& body);
  void received_keys(const Result<std::string>& body);
  void failed(const std::string& url, const Error& error);
  void finish();
  bool answer_next();

  const config::OAuthProviderSettings provider_;
  const Millis refresh_ms_;
  const IssuerLinks links_;
  KeySet keys_;
  std::string keys_url_;
  bool fetching_{false}, refresh_armed_{false}, stopped_{false};
  Millis allowance_full_at_ms_{0};
  std::string failure_;
  std::vector<std::string> logged_causes_;              // since the last success
  std::uint64_t ended_fetches_{0}, refunded_fetch_{0};  // Fetches are numbered from 1.
  std::vector<Waiter> waiting_;                         // for the running fetch
  std::deque<Waiter> unanswered_;                       // Their fetch has ended.
  bool is_answering_{false};
};

}  // namespace warren::logins

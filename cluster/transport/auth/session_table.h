#pragma once
// The accepting side's memory: handshakes under way, sessions that proved the cookie, failures per
// address. Every table is bounded. No gRPC here; the clock is given.
// Thread safety: every method may be called from any thread (one lock inside).

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/shares.h"
#include "cluster/transport/auth/cookie.h"
#include "cluster/transport/auth/encryption_policy.h"
#include "cluster/transport/auth/handshake.h"
#include "cluster/transport/auth/refusal_log.h"

namespace warren::transport {

class CallSeal;

/// The bounds of the table; each has its overflow behaviour.
struct SessionLimits {
  std::size_t pending_max{256};  ///< handshakes under way; the oldest of the greediest address goes
  std::size_t sessions_max{4096};  ///< the longest unused goes first
  Millis pending_ttl_ms{10'000};
  Millis session_idle_ms{900'000};
  std::size_t failures_max{10};   ///< per address in a burst; then refused unheard
  Millis failure_regain_ms{500};  ///< one more is allowed each such time
  std::size_t failing_addresses_max{1024};
  Millis clock_skew_ms{kClockSkewWarnMs};  ///< of a node; beyond it a line warns
};

/// Handshakes and sessions of one server.
/// Invariants: 1. a session exists only for a peer that proved one of the cookies;
///             2. a nonce, session id or call counter is accepted at most once.
class SessionTable {
 public:
  /// Shape: `cookies` as accepted, first the one shown in messages (rotation gives two).
  SessionTable(std::vector<Cookie> cookies, PeerIdentity self, const Clock& clock, Logger& log,
               SessionLimits limits = {});

  /// Begins a handshake. `address` is the peer's, without the port.
  /// Errors: exhausted (too many failures from there), invalid_argument, unsupported, conflict.
  Result<HelloAnswer> hello(const std::string& address, const PeerIdentity& client,
                            const std::string& nonce, Wire wire = Wire::clear);

  /// Ends a handshake: checks the client's proof, gives the server's.
  /// Requires: `certificate` is empty, or the digest of a TLS certificate of this node.
  /// Errors: unauthenticated; not_found when the handshake is unknown or
  /// late.
  Result<std::string> prove(const std::string& address, const std::string& session_id,
                            const std::string& proof, const std::string& certificate = {});

  /// Checks that a call belongs to a session. Errors: unauthenticated.
  Result<PeerIdentity> authorise(const std::string& session_id, std::uint64_t counter,
                                 const std::string& proof, const std::string& method,
                                 const std::string& request);

  /// What encrypts a call that was authorised; null where the session's version has plain calls.
  /// Errors: unauthenticated: the session went meanwhile.
  Result<std::shared_ptr<CallSeal>> seal(const std::string& session_id, std::uint64_t counter) const;

  /// Proof to the other side that an answer comes from this session's server: as call_proof.
  /// Empty when there is no such session.
  std::string answer_proof(const std::string& session_id, std::uint64_t counter,
                           const std::string& label, const std::string& answer) const;

  /// Returns the terms of a session, or null if there is none. The session stays in the table for
  /// as long as the caller keeps the result.
  std::shared_ptr<const SessionTerms> hold(const std::string& session_id) const;

  /// Counts and logs a handshake that was refused before it reached this table.
  void note_refusal(const std::string& name, const std::string& address, const Error& why);
  /// A node that proved itself looks for another one here: its name leads to the wrong host.
  void note_astray(const PeerIdentity& peer, const std::string& address, const std::string& wanted);

  /// The name or cluster of this node changed (join, reset, rename).
  void set_self(PeerIdentity self);
  PeerIdentity self() const;
  std::vector<Cookie> cookies() const;
  /// Replaces the accepted cookies; sessions stay.
  void set_cookies(std::vector<Cookie> cookies);
  std::size_t session_count() const;

 private:
  struct Pending {
    Transcript transcript;
    std::string address;
    Millis since{0};
    Wire wire{Wire::clear};
  };
  struct Session {
    std::string key;
    std::shared_ptr<const SessionTerms> terms;
    PeerIdentity peer;
    CounterWindow counters;
    std::list<std::string>::iterator used;
    Millis last_ms{0};

    bool is_held() const { return terms.use_count() > 1; }
  };
  /// A bucket that leaks `failure_regain_ms` worth of failures as time goes by.
  struct Failures {
    Millis level{0};
    Millis at{0};
  };

  /// 0, or how long until the address is heard again.
  Millis throttled(const std::string& address, Millis now);
  void note_failure(const std::string& address, Millis now);
  void expire(Millis now);
  /// Sessions that are held are passed over.
  void drop_oldest_while(const std::function<bool(const Session&)>& is_due);
  void begin_pending(Pending pending, Millis now);
  void forget_pending(const std::string& session_id);
  void open_session(const std::string& id, std::string key, const Pending& pending, Millis now);
  void log_refusal(const std::string& name, const std::string& address, const Error& why);
  Error cookie_mismatch(const Pending& pending) const;
  /// The end of a line about a failure that repeats; empty optional: not worth a line now.
  std::optional<std::string> worth_a_line(const std::string& subject, const std::string& text,
                                          Millis now);
  void note_clocks(const PeerIdentity& client, const std::string& address, Millis own_wall,
                   Millis now);

  mutable std::mutex lock_;
  std::vector<Cookie> cookies_;
  PeerIdentity self_;
  const Clock& clock_;
  Logger& log_;
  SessionLimits limits_;
  std::map<std::string, Pending> pending_;
  std::list<std::string> pending_order_;
  Shares<std::string> pending_shares_;
  std::map<std::string, Session> sessions_;
  std::list<std::string> used_order_;  ///< longest unused first
  std::map<std::string, Failures> failures_;
  RefusalLog told_;
};

}  // namespace warren::transport

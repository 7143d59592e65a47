#include "cluster/transport/auth/session_table.h"

#include <fmt/format.h>

#include <algorithm>

#include "cluster/transport/auth/call_seal.h"
#include "cluster/transport/auth/crypto.h"

namespace warren::transport {
namespace {

bool printable(const std::string& text) {
  return std::all_of(text.begin(), text.end(), [](unsigned char c) { return c > 0x20 && c < 0x7f; });
}

}  // namespace

SessionTable::SessionTable(std::vector<Cookie> cookies, PeerIdentity self, const Clock& clock,
                           Logger& log, SessionLimits limits)
    : cookies_(std::move(cookies)),
      self_(std::move(self)),
      clock_(clock),
      log_(log),
      limits_(limits),
      pending_shares_(limits.pending_max, 0) {}

Result<HelloAnswer> SessionTable::hello(const std::string& address, const PeerIdentity& client,
                                        const std::string& nonce, Wire wire) {
  const std::lock_guard guard(lock_);
  const Millis now = clock_.steady_ms();
  expire(now);
  if (const Millis wait = throttled(address, now); wait > 0) {
    return make_error(Errc::exhausted,
                      fmt::format("too many failed handshakes from {}; {} listens again in {} ms",
                                  address, self_.node_name, wait));
  }
  auto refuse = [&](Error error) {
    note_failure(address, now);
    log_refusal(check_identity(client) ? client.node_name : "malformed", address, error);
    return error;
  };
  if (Result<> shape = check_identity(client); !shape) return refuse(shape.error());
  if (nonce.size() != kNonceBytes) {
    return refuse(make_error(Errc::invalid_argument, "malformed handshake: bad nonce"));
  }
  const Result<std::uint32_t> version = agree_version(self_, client);
  if (!version) return refuse(version.error());
  if (Result<> cluster = check_cluster(self_, client); !cluster) return refuse(cluster.error());

  Pending pending;
  pending.transcript.client = client;
  pending.transcript.server = self_;
  pending.transcript.server.wall_clock_ms = clock_.wall_ms();
  pending.transcript.client_nonce = nonce;
  pending.transcript.server_nonce = random_bytes(kNonceBytes);
  pending.transcript.session_id = random_bytes(kSessionIdBytes);
  pending.transcript.version = *version;
  pending.address = address;
  pending.since = now;
  pending.wire = wire;
  note_clocks(client, address, pending.transcript.server.wall_clock_ms, now);
  HelloAnswer answer{pending.transcript.server, pending.transcript.server_nonce,
                     pending.transcript.session_id, *version};
  begin_pending(std::move(pending), now);
  return answer;
}

void SessionTable::note_refusal(const std::string& name, const std::string& address, const Error& why) {
  const std::lock_guard guard(lock_);
  // Each run of a tool has another name, so these lines are limited by address.
  if (worth_a_line("refused " + address, "", clock_.steady_ms())) log_refusal(name, address, why);
}

void SessionTable::log_refusal(const std::string& name, const std::string& address, const Error& why) {
  if (const auto more = worth_a_line(address + " " + name, why.text, clock_.steady_ms())) {
    log_.warning(LogArea::cluster, "handshake refused: peer={} address={}{} reason=\"{}\"", name,
                 address, *more, why.text);
  }
}

void SessionTable::begin_pending(Pending pending, Millis now) {
  const std::string id = pending.transcript.session_id;
  const std::string address = pending.address;
  pending_order_.push_back(id);
  pending_.emplace(id, std::move(pending));
  const auto gone = pending_shares_.take(address, id, now);
  if (!gone) return;
  forget_pending(*gone);
  if (pending_shares_.worth_a_line(now)) {
    log_.warning(LogArea::cluster,
                 "{} handshakes are under way: the address with the most loses its oldest ones "
                 "(last address: {})",
                 limits_.pending_max, address);
  }
}

void SessionTable::forget_pending(const std::string& session_id) {
  pending_shares_.leave(session_id);
  pending_order_.remove(session_id);
  pending_.erase(session_id);
}

Result<std::string> SessionTable::prove(const std::string& address, const std::string& session_id,
                                        const std::string& proof, const std::string& certificate) {
  const std::lock_guard guard(lock_);
  const Millis now = clock_.steady_ms();
  expire(now);
  if (throttled(address, now) > 0) {
    return make_error(Errc::exhausted, fmt::format("too many failed handshakes from {}", address));
  }
  const auto found = pending_.find(session_id);
  if (found == pending_.end()) {
    note_failure(address, now);
    return make_error(Errc::not_found, "this handshake is unknown or took too long; begin again");
  }
  Pending pending = std::move(found->second);
  forget_pending(session_id);
  if (SessionTerms{pending.transcript.version, pending.wire}.is_bound()) {
    if (certificate.empty()) {
      note_failure(address, now);
      Error error = make_error(
          Errc::permission_denied,
          fmt::format("the caller has seen a TLS certificate that is not that of {}; a proxy or an "
                      "attacker between the two hosts decrypts the connection", self_.node_name));
      log_refusal(pending.transcript.client.node_name, address, error);
      return error;
    }
    pending.transcript.channel_binding = certificate;
  }
  for (const Cookie& cookie : cookies_) {
    if (!equal_secret(proof, client_proof(cookie.secret, pending.transcript))) continue;
    open_session(session_id, session_key(cookie.secret, pending.transcript), pending, now);
    return server_proof(cookie.secret, pending.transcript, proof);
  }
  note_failure(address, now);
  Error error = cookie_mismatch(pending);
  const std::string& name = pending.transcript.client.node_name;
  if (const auto more = worth_a_line(address + " " + name, error.text, now)) {
    log_.error(LogArea::cluster,
               "connection attempt from disallowed node: peer={} address={}{} "
               "own=\"{}\" remedy=\"compare the fingerprint with what {} says; put the same cookie on "
               "both hosts (mode 400, owned by the user of the node) and restart the node whose cookie "
               "changed\"",
               name, address, *more, cookies_.front().describe(), name);
  }
  return error;
}

std::optional<std::string> SessionTable::worth_a_line(const std::string& subject,
                                                      const std::string& text, Millis now) {
  std::uint64_t left_out = 0;
  if (!told_.due(subject, text, now, left_out)) return std::nullopt;
  return left_out == 0 ? std::string() : fmt::format(" left_out={}", left_out);
}

void SessionTable::note_clocks(const PeerIdentity& client, const std::string& address,
                               Millis own_wall, Millis now) {
  const std::optional<std::string> warning = clock_warning(
      self_.node_name, own_wall, client.node_name, client.wall_clock_ms, limits_.clock_skew_ms);
  if (client.role != "node" || !warning) return;
  // The times differ at each handshake; the subject says what is told.
  if (const auto more = worth_a_line("clock of " + client.node_name, "clocks differ", now)) {
    log_.warning(LogArea::cluster, "clocks differ: peer={} address={}{} reason=\"{}\"",
                 client.node_name, address, *more, *warning);
  }
}

void SessionTable::note_astray(const PeerIdentity& peer, const std::string& address,
                               const std::string& wanted) {
  const std::lock_guard guard(lock_);
  const std::string plain = wanted.substr(0, kNameMaxBytes);
  const auto more = worth_a_line("astray " + peer.node_name, plain, clock_.steady_ms());
  if (!more) return;
  log_.warning(LogArea::cluster,
               "peer reached the wrong host: peer={} address={}{} wanted={} reason=\"no such node runs on this host; "
               "on the host of {} that name leads here\" remedy=\"correct /etc/hosts or the DNS there, or start the "
               "node\"",
               peer.node_name, address, *more, printable(plain) ? plain : "malformed",
               peer.node_name);
}

Error SessionTable::cookie_mismatch(const Pending& pending) const {
  return make_error(Errc::unauthenticated,
                    fmt::format("{} refused {}: the Erlang cookies differ", self_.node_name,
                                pending.transcript.client.node_name));
}

Result<PeerIdentity> SessionTable::authorise(const std::string& session_id, std::uint64_t counter,
                                             const std::string& proof, const std::string& method,
                                             const std::string& request) {
  const std::lock_guard guard(lock_);
  const Millis now = clock_.steady_ms();
  expire(now);
  const auto found = sessions_.find(session_id);
  if (found == sessions_.end()) {
    return make_error(Errc::unauthenticated,
                      "no such session: it expired or was never proved; connect again");
  }
  Session& session = found->second;
  if (!equal_secret(proof, call_proof(session.key, session_id, counter, method, request))) {
    return make_error(Errc::unauthenticated, "the call's proof does not match its session");
  }
  if (!session.counters.accept(counter)) {
    return make_error(Errc::unauthenticated,
                      "the call was already made once (replayed or far out of order)");
  }
  session.last_ms = now;
  used_order_.splice(used_order_.end(), used_order_, session.used);
  return session.peer;
}

std::string SessionTable::answer_proof(const std::string& session_id, std::uint64_t counter,
                                       const std::string& label, const std::string& answer) const {
  const std::lock_guard guard(lock_);
  const auto found = sessions_.find(session_id);
  if (found == sessions_.end()) return {};
  return call_proof(found->second.key, session_id, counter, label, answer);
}

Result<std::shared_ptr<CallSeal>> SessionTable::seal(const std::string& session_id,
                                                     std::uint64_t counter) const {
  const std::lock_guard guard(lock_);
  const auto found = sessions_.find(session_id);
  if (found == sessions_.end()) {
    return make_error(Errc::unauthenticated, "the session expired meanwhile; connect again");
  }
  if (found->second.terms->version < kSealedVersion) return std::shared_ptr<CallSeal>();
  return std::make_shared<CallSeal>(CallSeal::End::answerer, found->second.key, session_id, counter);
}

std::shared_ptr<const SessionTerms> SessionTable::hold(const std::string& session_id) const {
  const std::lock_guard guard(lock_);
  const auto found = sessions_.find(session_id);
  return found == sessions_.end() ? nullptr : found->second.terms;
}

void SessionTable::open_session(const std::string& id, std::string key, const Pending& pending,
                                Millis now) {
  drop_oldest_while([this](const Session&) { return sessions_.size() >= limits_.sessions_max; });
  Session session;
  session.key = std::move(key);
  session.terms = std::make_shared<const SessionTerms>(SessionTerms{pending.transcript.version, pending.wire});
  session.peer = pending.transcript.client;
  session.used = used_order_.insert(used_order_.end(), id);
  session.last_ms = now;
  sessions_.emplace(id, std::move(session));
}

Millis SessionTable::throttled(const std::string& address, Millis now) {
  const auto found = failures_.find(address);
  if (found == failures_.end()) return 0;
  Failures& failures = found->second;
  failures.level -= now - failures.at;
  failures.at = now;
  if (failures.level <= 0) {
    failures_.erase(found);
    return 0;
  }
  const Millis room = static_cast<Millis>(limits_.failures_max - 1) * limits_.failure_regain_ms;
  return std::max<Millis>(0, failures.level - room);
}

void SessionTable::note_failure(const std::string& address, Millis now) {
  if (failures_.size() >= limits_.failing_addresses_max && !failures_.contains(address)) {
    auto oldest =
        std::min_element(failures_.begin(), failures_.end(),
                         [](const auto& a, const auto& b) { return a.second.at < b.second.at; });
    failures_.erase(oldest);
  }
  Failures& failures = failures_[address];
  failures.level =
      std::max<Millis>(0, failures.level - (now - failures.at)) + limits_.failure_regain_ms;
  failures.at = now;
}

void SessionTable::expire(Millis now) {
  while (!pending_order_.empty()) {
    const std::string id = pending_order_.front();
    if (now - pending_.at(id).since < limits_.pending_ttl_ms) break;
    forget_pending(id);
  }
  drop_oldest_while([&](const Session& session) { return now - session.last_ms >= limits_.session_idle_ms; });
}

void SessionTable::drop_oldest_while(const std::function<bool(const Session&)>& is_due) {
  for (auto id = used_order_.begin(); id != used_order_.end() && is_due(sessions_.at(*id));) {
    if (sessions_.at(*id).is_held()) {
      ++id;
    } else {
      sessions_.erase(*id);
      id = used_order_.erase(id);
    }
  }
}

void SessionTable::set_self(PeerIdentity self) {
  const std::lock_guard guard(lock_);
  self_ = std::move(self);
}

PeerIdentity SessionTable::self() const {
  const std::lock_guard guard(lock_);
  return self_;
}

std::vector<Cookie> SessionTable::cookies() const {
  const std::lock_guard guard(lock_);
  return cookies_;
}

void SessionTable::set_cookies(std::vector<Cookie> cookies) {
  const std::lock_guard guard(lock_);
  if (!cookies.empty()) cookies_ = std::move(cookies);
}

std::size_t SessionTable::session_count() const {
  const std::lock_guard guard(lock_);
  return sessions_.size();
}

}  // namespace warren::transport

#include "node/clients/client_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/broker/memory/client_rooms.h"
#include "node/broker/memory/object_costs.h"
#include "node/broker/quotas/quotas.h"
#include "node/clients/client_name.h"
#include "node/clients/login_step.h"

namespace warren::broker {

namespace {

/// Waits for the answer of the client's remote backend. A failure is not remembered, so that the
/// next check asks again.
void check_vhost_access(const Client& client, const std::weak_ptr<char>& alive,
                        const std::string& vhost, const ClientSession::Done& done) {
  const Result<void> allowed = client.broker().access().require_vhost(client.who(), vhost);
  if (!allowed && access::is_pending(allowed.error()))
    return client.who().remote->when_answered([&client, alive, vhost, done] {
      if (!alive.expired()) check_vhost_access(client, alive, vhost, done);
    });
  if (allowed || !access::is_backend_failure(allowed.error())) return done(allowed);
  client.who().remote->forget_refusals();
  done(make_error(Errc::unavailable, allowed.error().text, allowed.error().cause));
}

}  // namespace

ClientSession::ClientSession(Broker& broker, SessionDriver& driver, PeerInfo peer,
                             const ProtocolNames& protocol, Millis login_ms)
    : Client(broker, std::move(peer), protocol),
      driver_(driver),
      timers_(broker.steady_ms(), login_ms) {}

void ClientSession::set_output(OutputBuffer& output) {
  output_ = &output;
  output.count_in(broker().memory().shared_account(MemoryUse::deliveries));
}

void ClientSession::note_first_byte() {
  heard_ = true;
  broker().log().info(LogArea::connection, "accepting {} connection {}", protocol().logged, name());
}

access::LoginOrigin ClientSession::origin(std::string_view vhost) const {
  return {peer().loopback, peer().peer_host, std::string(vhost), client_id_};
}

void ClientSession::log_in(std::string_view mechanism, const access::SaslClaim& claim, Done done,
                           std::string_view vhost) {
  mechanism_ = mechanism;
  const auto& known = peer().known;
  if (known) {
    who_ = *known;
    if (known->token || broker().catalogue().find_user(known->name) != nullptr) return done({});
  }
  // A client inside this node needs no password, but a backend may have its permissions.
  auto ask = [this, asked = known ? access::SaslClaim{known->name, std::nullopt} : claim,
              from = origin(vhost)](const access::LoginChain::Done& answer) {
    if (!over_) broker().access().logins().log_in(asked, from, broker().wall_ms() / 1000, answer);
  };
  auto take = [this, claimed = claim.user, done = std::move(done)](Result<access::Identity> who) {
    if (over_) return;
    if (!peer().known) return done(take_login(claimed, std::move(who)));
    if (who) who_ = std::move(*who);
    done({});
  };
  RepeatedLoginStep<access::Identity>{*this, alive_, std::move(ask), std::move(take)}.run();
}

Result<void> ClientSession::take_login(const std::string& claimed, Result<access::Identity> who) {
  const std::string user = who ? who->name : claimed;
  broker().logins().add({peer().peer_host, user, protocol().label}, who.has_value());
  broker().events().login(*this, user, who.has_value(), who ? "" : who.error().text);
  if (!who) {
    const std::string why = who.error().text;  // names the user, unless the token had no name
    broker().log().error(
        LogArea::connection, "{} connection {}: {} login refused: {}{}", protocol().logged, name(),
        mechanism_, why.starts_with("user '") ? "" : fmt::format("user '{}' - ", claimed), why);
    return who.error();
  }
  who_ = std::move(*who);
  if (std::string shown = user_provided_name(); !shown.empty()) {
    // Control characters are replaced, so that a client cannot forge a log line.
    std::replace_if(
        shown.begin(), shown.end(), [](unsigned char c) { return c < 0x20 || c == 0x7F; }, '?');
    broker().log().info(LogArea::connection, "connection {} has a client-provided name: {}", name(),
                        shown);
  }
  return {};
}

void ClientSession::refuse_login(std::string_view mechanism, const std::string& why) {
  mechanism_ = mechanism;
  broker().logins().add({peer().peer_host, "", protocol().label}, false);
  broker().log().error(LogArea::connection, "{} connection {}: {} login refused: {}",
                       protocol().logged, name(), mechanism, why);
}

void ClientSession::enter_vhost(const std::string& vhost, const Done& done) {
  VhostRuntime* runtime = broker().vhost(vhost);
  if (runtime == nullptr)
    return done(make_error(Errc::not_found, fmt::format("vhost {} not found", vhost)));
  const auto enter_after = [&](std::function<void(const Done&)> check) {
    auto take = [this, vhost, done](const Result<void>& checked) {
      if (!over_) checked ? enter_vhost(vhost, done) : done(checked);
    };
    RepeatedLoginStep<void>{*this, alive_, std::move(check), std::move(take)}.run();
  };
  if (auto allowed = broker().access().require_vhost(who_, vhost); !allowed) {
    if (!is_outage(allowed.error())) return done(std::move(allowed));
    auto ask = [this, vhost](const Done& answer) {
      check_vhost_access(*this, alive_, vhost, answer);
    };
    return enter_after(std::move(ask));
  }
  if (auto room = broker().clients().admit_connection(*runtime, user()); !room)
    return done(std::move(room));
  const std::int64_t cost = kConnectionCost + (peer().tls ? kTlsCost : 0);
  if (!check_object_room(*this, "connection", cost))
    return enter_after(
        [this, cost](const Done& answer) { answer(check_object_room(*this, "connection", cost)); });
  count_objects(*this, cost);
  vhost_name_ = vhost;
  is_forwarder_ = is_forwarding_client(*this);
  entered_ = runtime->shared_from_this();
  ++runtime->connections;
  broker().clients().quotas().users().add_connection(id(), user());
  broker().log().info(LogArea::connection,
                      "connection {}: user '{}' authenticated and granted access to vhost '{}'",
                      name(), user(), vhost_name_);
  broker().events().connection(*this, true);
  done({});
}

void ClientSession::renew_secret(std::string_view secret, Done done) {
  auto ask = [this, kept = std::string(secret)](const access::LoginChain::Done& answer) {
    if (!over_)
      broker().access().logins().renew(who_, kept, origin({}), broker().wall_ms() / 1000, answer);
  };
  auto take = [this, alive = std::weak_ptr(alive_),
               done = std::move(done)](Result<access::Identity> next) {
    if (over_) return;
    Result<void> taken = take_secret(std::move(next));
    if (!alive.expired()) done(std::move(taken));
  };
  RepeatedLoginStep<access::Identity>{*this, alive_, std::move(ask), std::move(take)}.run();
}

Result<void> ClientSession::take_secret(Result<access::Identity> next) {
  if (!next) {
    broker().log().error(LogArea::connection,
                         "connection {}: secret update was refused for user '{}': {}", name(),
                         user(), next.error().text);
    return next.error();
  }
  const bool other = next->token != who_.token || next->remote != who_.remote;
  who_ = std::move(*next);
  if (other) broker().rights_changed();
  recheck();
  return {};
}

void ClientSession::close_if_expired() {
  if (over_) return;
  if (who_.remote) who_.remote->forget_refusals();
  if (const auto end_s = who_.expires_s(); end_s && *end_s <= broker().wall_ms() / 1000)
    close(CloseReason::credentials_expired, "credential expired");
}

/// A client that is behind with its deliveries must still be able to acknowledge them.
std::size_t ClientSession::output_limit(const Broker& broker, bool trusted) {
  constexpr std::size_t kBeforeLogin = 4 << 10, kLeast = 4 << 20;
  return trusted ? std::max(kLeast, 2 * broker.options().output_bytes) : kBeforeLogin;
}

/// While memory is short, a client that leaves its answers and returns unread is stopped early.
std::size_t ClientSession::output_max() const {
  constexpr std::size_t kAnswersLeast = 8 << 10;
  const DeliveryRoom& room = broker().clients().rooms().deliveries();
  if (room.is_restricted() && !has_consumed_ && trusted())
    return std::max(kAnswersLeast, room.allowance());
  return output_limit(broker(), trusted());
}

std::size_t ClientSession::short_output_window() const {
  return std::min(broker().options().output_bytes,
                  broker().clients().rooms().deliveries().allowance());
}

bool ClientSession::has_memory_for(std::size_t bytes, const Block* block) {
  return broker().clients().rooms().deliveries().admits(*this, bytes, block);
}

ClientActivity ClientSession::activity() const {
  constexpr Millis kLatelyMs = 1'500;
  return {driver_.has_sent_within(kLatelyMs), paused()};
}

void ClientSession::abort(const std::string& why) {
  disconnected(why);
  output_->clear();
  touch();
  driver_.abort();
}

void ClientSession::on_sent(Millis now) {
  timers_.sent(now, timer_state(false));
  on_output_drained();
}

void ClientSession::on_output_drained() {
  if (!starving_ || output_bytes() > output_window() / 2) return;
  starving_ = false;
  resume_deliveries();
}

void ClientSession::gate_changed() {
  // The protocol may ask again much later, because its output is full.
  flow.recent_wait.record({}, broker().steady_ms());
  gate_ = PublishGate::open;
  touch();
}

void ClientSession::notify_driver() {
  if (!paused() && !finished()) driver_.want_read();
  if (!output_->empty() || finished()) driver_.want_write();
}

bool ClientSession::end(LogLevel level, const std::string& why, std::function<void()> gone) {
  if (std::exchange(over_, true)) return true;
  admission_.close();
  bool waits = false;
  if (entered_) {
    const auto deleted = [this, alive = std::weak_ptr(alive_)] {
      if (!alive.expired()) debts.set_awaits_deletion(false);
    };
    if (broker().clients().delete_exclusive_queues(id(), deleted)) debts.set_awaits_deletion(true);
    waits = !debts.is_clear();
    if (waits) debts.when_paid(std::move(gone));
    broker().clients().quotas().users().remove_connection(id());
    --entered_->connections;
    broker().events().connection(*this, false);
  }
  if (heard_)
    broker().log().log(level, LogArea::connection,
                       "closing {} connection {} (vhost: '{}', user: '{}'): {}", protocol().logged,
                       name(), vhost_name_, user(), why);
  else
    broker().log().debug(LogArea::connection, "connection {} ended before its first byte: {}",
                         name(), why);
  return !waits;
}

}  // namespace warren::broker

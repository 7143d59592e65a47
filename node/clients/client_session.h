#pragma once
// The part of a connection that is the same in every protocol: login, virtual host, limits, token
// expiry, exclusive queues, timers and the publish gate. A protocol's session derives from it.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "node/broker/broker.h"
#include "node/clients/connection_timers.h"
#include "node/clients/protocol.h"
#include "node/clients/publish_admission.h"

namespace warren::broker {

/// Owner: its driver. No callback is made after the session has ended.
class ClientSession : public Client, public Protocol {
 public:
  using Done = std::function<void(Result<void>)>;

  Client& client() final { return *this; }
  /// The value of {client_id} in topic permissions. Empty in protocols without a client id.
  const std::string& client_id() const { return client_id_; }
  /// Null until the client has entered a virtual host. It may have been deleted since.
  const std::shared_ptr<VhostRuntime>& entered_vhost() const { return entered_; }

  /// Has Client::flush called at the end of the turn.
  void touch() { broker().clients().touch(*this); }
  std::size_t output_bytes() const { return output_->size(); }
  /// Whether the output buffer has room for more deliveries.
  bool output_open() const {
    return output_bytes() < output_window() && !is_leaving && !awaits_review &&
           !debts.has_peer_left();
  }
  /// Whether the node has memory for a delivery to this client. If not, resume_deliveries()
  /// follows.
  bool has_memory_for(std::size_t bytes, const Block* block);
  /// Records that deliveries may fill the output, behind which the client must still be read.
  void note_consumer() { has_consumed_ = true; }
  RecentDeclarations& declarations() { return declarations_; }
  PublishAdmission& admission() { return admission_; }
  const PublishAdmission& admission() const { return admission_; }
  /// Records that a consumer has found the output buffer full.
  void starve() { starving_ = true; }
  /// Resumes such consumers if half of the output has been sent.
  void on_output_drained();

  /// Whether the client has closed its socket, even if input is still unread. Needs a system call.
  bool has_hung_up() const { return driver_.has_hung_up(); }
  /// Whether the client has hung up while a stall or an outage kept its input waiting. It may have
  /// gone on through another node, so the protocol skips the requests whose answers it awaited.
  bool has_given_up() const {
    return has_given_up_ || debts.is_input_late() || driver_.has_hung_up_in_stall();
  }
  /// Notes that the broker ends this connection for a reason of its own.
  void note_interruption() { is_interrupted_ = true; }
  bool is_interrupted() const { return is_interrupted_; }
  /// Whether the client is a shovel, a federation link or a migration. It returns messages because
  /// of their destination, and not because they have failed.
  bool is_forwarder() const { return is_forwarder_; }
  /// Expires when the destruction of the session has begun.
  std::weak_ptr<char> lifetime() const { return alive_; }
  /// To be called when input goes on that an outage has kept waiting.
  void note_long_wait() { has_given_up_ = has_given_up_ || has_hung_up(); }

  std::size_t output_max() const final;
  std::size_t unsent_bytes() const override { return output_bytes() + driver_.unsent_bytes(); }
  ClientActivity activity() const final;
  void abort(const std::string& why) final;
  void on_sent(Millis now) final;
  /// Opens the gate. The next attempt to read finds out whether it must be closed again.
  void gate_changed() override;
  void alarm_changed() override {
    if (gate_ != PublishGate::open) gate_changed();
  }
  void hold_changed(std::string_view) override { touch(); }

 protected:
  using Due = ConnectionTimers::Due;

  /// `login_ms` is the client's time until the protocol calls ConnectionTimers::end_step.
  ClientSession(Broker& broker, SessionDriver& driver, PeerInfo peer, const ProtocolNames& protocol,
                Millis login_ms);

  /// The socket is not read while more bytes than this are unsent.
  static std::size_t output_limit(const Broker& broker, bool trusted);
  /// Asks the driver to read and to write, as far as the connection's state allows.
  void notify_driver();
  /// To be called once with each tick.
  Due check_timers() {
    const bool is_held = paused() || debts.has_peer_left();
    return timers_.tick(broker().steady_ms(), timer_state(is_held), driver_);
  }

  /// To be called by the constructor of the derived class.
  void set_output(OutputBuffer& output);
  void set_client_id(std::string id) { client_id_ = std::move(id); }
  /// Logs the new connection. This waits for the first byte, so that port probes do not fill the
  /// log.
  void note_first_byte();
  bool has_sent_a_byte() const { return heard_; }

  /// Counts and logs the login attempt. `done` is called synchronously or later.
  /// Errors: unauthenticated, permission_denied. Their texts must not be sent to the client.
  /// `vhost` is for protocols that name the virtual host together with the user.
  void log_in(std::string_view mechanism, const access::SaslClaim& claim, Done done,
              std::string_view vhost = {});
  /// Counts and logs an attempt that did not even name a user.
  void refuse_login(std::string_view mechanism, const std::string& why);
  /// `done` is called synchronously or later. Errors: not_found, permission_denied, exhausted.
  void enter_vhost(const std::string& vhost, const Done& done);
  /// Replaces the token. `done` is called synchronously or later. Errors: as LoginChain::renew.
  void renew_secret(std::string_view secret, Done done);
  /// To be called with each tick. It also lets a remote backend be asked again after a refusal.
  void close_if_expired();

  /// Takes an answer of admission(). Returns false if reading must stop.
  bool passes(WaitReason reason) {
    gate_ = gate_of(reason);
    return reason == WaitReason::none;
  }

  /// Ends the connection, whose channels must be closed already. Returns false if it still has
  /// debts; `gone` is then called when they are paid. Repeat: does nothing.
  bool end(LogLevel level, const std::string& why, std::function<void()> gone);

  SessionDriver& driver_;
  ConnectionTimers timers_;
  /// The gate at which reading has stopped. AMQP 0-9-1 keeps this in its codec instead.
  PublishGate gate_{PublishGate::open};

 private:
  /// The unsent bytes above which the consumers get nothing.
  std::size_t output_window() const {
    return deliveries_.is_short() ? short_output_window() : broker().options().output_bytes;
  }
  std::size_t short_output_window() const;
  ConnectionTimers::State timer_state(bool held) const {
    return {held, output_bytes(), output_max()};
  }
  access::LoginOrigin origin(std::string_view vhost) const;
  Result<void> take_secret(Result<access::Identity> next);
  Result<void> take_login(const std::string& claimed, Result<access::Identity> who);

  OutputBuffer* output_{nullptr};
  const MemoryAccount& deliveries_{broker().memory().account(MemoryUse::deliveries)};
  PublishAdmission admission_{*this};
  RecentDeclarations declarations_;
  std::string client_id_;
  std::shared_ptr<VhostRuntime> entered_;
  bool heard_{false};
  bool starving_{false};
  bool has_consumed_{false};
  bool has_given_up_{false};
  bool is_interrupted_{false};
  bool is_forwarder_{false};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::broker

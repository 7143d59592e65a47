#pragma once
// The part of a connection that is the same in every protocol: login, virtual host, limits, token
// expiry, exclusive queues and the publish gate. A protocol's session derives from it.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "node/broker/broker.h"
#include "node/clients/protocol.h"

namespace warren::broker {

/// Owner: its driver. No callback is made after the session has ended.
class ClientSession : public Client, public Protocol {
 public:
  using Done = std::function<void(Result<void>)>;

  Client& client() final { return *this; }
  /// What topic permissions see as {client_id}; empty in protocols that have none.
  const std::string& client_id() const { return client_id_; }

  /// Has Client::flush called at the end of the turn.
  void touch() { broker().clients().touch(*this); }
  std::size_t output_bytes() const { return output_->size(); }
  /// The output has room for more deliveries.
  bool output_open() const { return output_bytes() < broker().options().output_bytes; }
  /// A consumer has found the output full.
  void starve() { starving_ = true; }

 protected:
  ClientSession(Broker& broker, PeerInfo peer, const ProtocolNames& protocol);

  /// To be called by the constructor of the derived class.
  void set_output(const OutputBuffer& output) { output_ = &output; }
  void set_client_id(std::string id) { client_id_ = std::move(id); }
  /// Logs the connection only now, so that probes of the port do not fill the log.
  void note_first_byte();

  /// Counts and logs the attempt. `done` is called within this call or later.
  /// Errors: unauthenticated, permission_denied; their texts are not for the client.
  void log_in(std::string_view mechanism, const access::SaslClaim& claim, Done done);
  /// Counts and logs an attempt that did not even name a user.
  void refuse_login(std::string_view mechanism, const std::string& why);
  /// `done` is called within this call or later. Errors: not_found, permission_denied, exhausted.
  void enter_vhost(const std::string& vhost, const Done& done);
  /// Replaces the token. Errors: as Access::renew.
  Result<void> renew_secret(std::string_view secret);
  /// To be called with each tick.
  void close_if_expired();

  /// To be asked before each message. Client::gate_changed or alarm_changed follows a shut gate.
  PublishGate gate() {
    if (broker().alarms().any()) return PublishGate::alarm;
    return broker().flow().admits(*this) ? PublishGate::open : PublishGate::flow;
  }
  /// True once after consumers starved and half of the output has been sent: resume them.
  bool starvation_ended();

  /// The connection ends, and its channels have been closed. False: exclusive queues are still
  /// being deleted, and `gone` is called when they are. Repeat: does nothing.
  bool end(LogLevel level, const std::string& why, std::function<void()> gone);

 private:
  Result<void> take_login(const std::string& claimed, Result<access::Identity> who);

  const OutputBuffer* output_{nullptr};
  std::string client_id_;
  bool heard_{false};
  bool entered_{false};  // a virtual host
  bool starving_{false};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::broker

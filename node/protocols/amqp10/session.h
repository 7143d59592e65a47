#pragma once
// An AMQP 1.0 session: its links, its incoming window, and the broker's classes that its links
// share. Listings show it as the channel whose number is one higher than its own.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "node/clients/topology.h"
#include "node/protocols/amqp10/connection.h"
#include "node/protocols/amqp10/deliveries.h"
#include "node/protocols/amqp10/outcomes.h"
#include "node/wire/amqp10/message/incoming.h"
#include "node/wire/amqp10/message/outgoing.h"

namespace warren::amqp10 {

class Link;

/// Owner: its connection. A session that the server has ended ignores all frames until the client's
/// end, and a link that the server has detached stays until the client's detach.
class Session final {
 public:
  /// Sends the answering begin.
  Session(Connection& connection, std::uint16_t channel, const Begin& begin);
  ~Session();

  // ---- for the connection ----
  /// `body` is a well-formed attach.
  void on_attach(std::string_view body);
  void on_transfer(const Transfer& transfer);
  /// Takes a flow, a disposition or a detach.
  void on_frame(const Performative& performative);
  void on_end();
  /// Ends the session without a frame. Repeat: does nothing.
  void stop();
  void flush();
  void output_drained();
  void alarm_changed();
  void tick(Millis now);
  bool active() const { return !caller_.closed(); }
  /// Whether the client was allowed a further transfer.
  bool expects_transfers() const { return incoming_window_ != 0; }
  /// Whether an alarm keeps a session that has sent messages from sending more.
  bool blocked() const { return active() && window_closed_ && has_sent_; }
  broker::ChannelInfo info() const;
  FieldTable describe() const;

  // ---- for links ----
  Connection& connection() const { return connection_; }
  broker::Caller& caller() { return caller_; }
  broker::Topology& topology() { return topology_; }
  broker::Subscriptions& subscriptions() { return subscriptions_; }
  broker::MessageWriter& writer() { return writer_; }
  Outcomes& outcomes() { return outcomes_; }
  Deliveries& deliveries() { return deliveries_; }
  IncomingMessage& incoming() { return incoming_; }
  OutgoingMessage& outgoing() { return outgoing_; }
  const std::map<std::uint32_t, std::unique_ptr<Link>>& links() const { return links_; }
  template <class Body>
  void send(const Body& body) {
    if (active()) connection_.send(channel_, body);
  }
  /// Adds the session's fields. Outside an alarm, every flow renews the incoming window.
  void send_flow(Flow flow);
  /// Has Link::flush called at the end of the turn.
  void want_flush(std::uint32_t handle);
  /// As Connection::hold and go_on, but the end of the session also ends the hold.
  void hold(std::size_t kept_bytes = 0);
  void go_on();
  /// Ends the session with this error.
  void fail(const Fault& fault);
  /// The same at the end of the turn, for callers that must not call into a queue.
  void fail_later(Fault fault);

 private:
  void on_flow(const Flow& flow);
  void on_detach(const Detach& detach);
  /// Ends the session if the handle is not in use.
  Link* link_of(std::uint32_t handle);

  Connection& connection_;
  const std::uint16_t channel_;
  broker::Caller caller_;
  broker::Topology topology_{caller_};
  broker::Subscriptions subscriptions_{caller_, true};
  Outcomes outcomes_;
  broker::MessageWriter writer_{caller_, outcomes_};
  Deliveries deliveries_;
  IncomingMessage incoming_;
  OutgoingMessage outgoing_;
  std::uint32_t next_incoming_id_, remote_outgoing_window_, handle_max_;
  std::uint32_t incoming_window_{0};  // what is left of the last window that was not 0
  bool window_closed_{false};         // the client has been told a window of 0
  bool has_sent_{false};
  bool holds_{false};
  std::optional<Fault> failure_;
  std::vector<std::uint32_t> due_, flushing_;
  std::map<std::uint32_t, std::unique_ptr<Link>> links_;
};

}  // namespace warren::amqp10

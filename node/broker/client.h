#pragma once
// A client's connection as the broker, listings, metrics and events see it, whatever protocol it
// speaks. A protocol implements it through ClientSession (node/clients).

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/field_table.h"
#include "node/access/access.h"
#include "node/broker/memory/client_memory.h"
#include "node/broker/message_counts.h"
#include "node/broker/turn/pending_releases.h"
#include "node/broker/turn/session_debts.h"
#include "node/broker/wait_reason.h"

namespace warren::broker {

class Broker;
struct PublisherShare;

/// The facts about a peer that are known when it connects.
struct PeerInfo {
  std::string peer_host, host;
  std::uint16_t peer_port{0}, port{0};
  bool loopback{false};
  bool tls{false};
  Millis unread_ms{0};  ///< how long its last bytes had been waiting when the node turned to it
  std::string tls_protocol, tls_cipher, tls_hash, tls_key_exchange;
  std::string cert_subject, cert_issuer, cert_validity;
  std::string cert_login;  ///< user name from the certificate, "" when none was verified
  /// Set if the port requires that the client id equals a part of the certificate.
  std::optional<std::string> cert_client_id;
  /// A client within this node has no socket. These are its connection's name and its identity.
  std::string name;
  std::optional<access::Identity> known;
};

/// Traffic of the socket, kept by the driver.
struct SessionTraffic {
  std::uint64_t recv_oct{0}, recv_cnt{0}, send_oct{0}, send_cnt{0};
};

/// The names of a protocol. They are constants.
struct ProtocolNames {
  const char* listed;  ///< in listings and events: "{0,9,1}"
  const char* logged;  ///< in the log: "AMQP"
  const char* label;   ///< in metrics: "amqp091"
  const char* via;     ///< in the audit log: "amqp"
};

enum class ClientState : std::uint8_t {
  connected,  ///< the peer has not named its protocol yet, and is not listed
  starting,
  tuning,
  opening,
  running,
  closing,
  closed
};

/// Whether a client may publish.
enum class PublishGate : std::uint8_t {
  open,
  alarm,  ///< a resource alarm blocks the connection until it clears
  flow,   ///< the node has too much in flight, and the connection pauses briefly
};

/// Why the server closes a connection. The protocol turns it into its own code.
enum class CloseReason : std::uint8_t {
  by_operator,
  node_unavailable,  ///< shutdown, maintenance, or a pause in a minority
  user_deleted,
  vhost_deleted,
  credentials_expired,
  out_of_memory,  ///< it holds memory that other clients need
};

/// A connection at one moment. A protocol leaves 0 where it has no such thing.
struct ClientInfo {
  ClientState state{ClientState::connected};
  PublishGate gate{PublishGate::open};
  std::size_t channels{0};
  std::size_t output_bytes{0};  ///< not sent yet
  std::uint16_t heartbeat_s{0}, channel_max{0};
  std::uint32_t frame_max{0};
};

/// Shows which side is to blame if a connection makes no progress.
struct ClientActivity {
  bool has_read_lately{false};  ///< the kernel has sent data to the client in the last moments
  bool is_input_paused{false};  ///< the node does not read from the client
};

class Subscriptions;

/// A channel at one moment.
struct ChannelInfo {
  std::uint16_t number{0};
  std::size_t consumers{0}, unacked{0}, unconfirmed{0}, uncommitted{0}, acks_uncommitted{0};
  std::size_t batches{0};      ///< handed to queues, kept for their confirms
  std::size_t batch_bytes{0};  ///< memory of what is gathered and not handed to queues yet
  const Subscriptions* subscriptions{nullptr};  ///< valid only during Client::each_channel
  std::uint32_t prefetch{0}, global_prefetch{0};
  bool confirm{false}, transactional{false};
  Millis unacked_since{0};  ///< steady time of the oldest unacknowledged delivery; 0 = none
  MessageCounts counts;
};

/// The state that FlowControl keeps for each client.
struct FlowState {
  bool waits_for_turn{false};
  WaitReason last_reason{WaitReason::none};  ///< of the current wait, or of the last one
  std::uint32_t fan_outs{0};                 ///< its batches that wait in FanOuts
  Millis waits_since{0};                     ///< steady time; 0 = the last attempt was admitted
  std::uint64_t published_in{0};             ///< the last turn in which it published
  std::uint64_t waits_for_member{0};         ///< must answer some of its publishes first
  metadata::QueueUid waits_for_queue{0};     ///< needs its leader or its copies first
  std::uint64_t admitted_in{0};              ///< the turn in which it may fill another batch
  std::shared_ptr<PublisherShare> share;     ///< null until a batch has been charged to it
  RecentWait recent_wait;
};

/// The state that HeldPublishers keeps for each client.
struct HoldState {
  std::uint32_t waits{0};     ///< channels or links that wait for a held queue
  bool stops_reading{false};  ///< the protocol must not buffer further input meanwhile
};

/// Owner: the broker's thread. A client is in the broker's ClientTable as long as it exists.
/// Its virtual methods are called per read or per turn, never per message.
class Client {
 public:
  Client(Broker& broker, PeerInfo peer, const ProtocolNames& protocol);
  virtual ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  /// The turn ends, and the client has been touched: it writes what is due.
  virtual void flush() = 0;
  /// A publisher may be able to go on.
  virtual void gate_changed() = 0;
  /// An alarm was set or cleared.
  virtual void alarm_changed() = 0;
  /// The client has begun to wait for held queues, or has ceased to; see `hold`.
  virtual void hold_changed(std::string_view /*reason*/) {}
  /// The user's permissions have changed.
  virtual void recheck() = 0;
  virtual void close(CloseReason reason, std::string text) = 0;
  /// Closes the socket at once, and discards the unsent output.
  virtual void abort(const std::string& /*why*/) {}
  /// The consumers and gets that have waited for memory or for a review may ask again.
  virtual void resume_deliveries() {}
  /// The output that has not reached the kernel.
  virtual std::size_t unsent_bytes() const { return 0; }
  /// May need a system call.
  virtual ClientActivity activity() const { return {}; }
  virtual ClientInfo info() const = 0;
  /// The properties that the client has announced.
  virtual const FieldTable& properties() const = 0;
  /// Returns the columns that only this protocol has in listings.
  virtual FieldTable details() const { return {}; }
  /// Returns a table for each session, with its links, in a protocol that has them.
  virtual FieldArray sessions() const { return {}; }
  virtual void each_channel(const std::function<void(const ChannelInfo&)>& visit) const = 0;
  virtual std::optional<ChannelInfo> channel(std::uint16_t number) const = 0;

  Broker& broker() const { return broker_; }
  const ProtocolNames& protocol() const { return *protocol_; }
  std::uint64_t id() const { return id_; }
  const std::string& name() const { return name_; }
  std::string channel_name(std::uint16_t number) const;
  const std::string& user() const { return who_.name; }
  const access::Identity& who() const { return who_; }
  const std::string& mechanism() const { return mechanism_; }
  /// Empty until the client has opened a virtual host.
  const std::string& vhost_name() const { return vhost_name_; }
  const PeerInfo& peer() const { return peer_; }
  Millis connected_at() const { return connected_at_; }
  SessionTraffic& traffic() { return traffic_; }
  const SessionTraffic& traffic() const { return traffic_; }
  /// starting, tuning, opening, running, blocking, blocked, flow, closing or closed.
  const char* state_name() const;
  std::string user_provided_name() const;
  /// The connection is closing or closed, and what it owned is gone or going.
  bool over() const { return over_; }

  bool touched{false};     ///< ClientTable will flush it soon
  bool is_leaving{false};  ///< it waits for its end in ClientTurns, and gets no deliveries
  /// A change of its user has yet to be checked. It gets no deliveries meanwhile.
  bool awaits_review{false};
  FlowState flow;
  HoldState hold;
  ClientMemory memory;
  PendingReleases releases;
  SessionDebts debts{*this};     ///< a driver keeps the client until these are paid
  std::uint64_t owner_stamp{0};  ///< from the OwnerClock; 0 = the connection has no client id

 protected:
  /// For a protocol that learns its version from the client. Requires: no Caller exists yet.
  void set_protocol(const ProtocolNames& protocol) { protocol_ = &protocol; }

  access::Identity who_;
  std::string mechanism_;
  std::string vhost_name_;
  bool over_{false};

 private:
  friend class SessionDebts;
  /// Estimates the bytes that the protocol has taken from its driver, and has yet to handle.
  virtual std::size_t waiting_input() const { return 0; }
  /// Whether the remaining input must not be handled if the peer leaves now.
  virtual bool is_input_void() const { return false; }

  Broker& broker_;
  const ProtocolNames* protocol_;
  const PeerInfo peer_;
  const std::string name_;  // before `id_`, because the ClientTable reads it
  const std::uint64_t id_;
  const Millis connected_at_;
  SessionTraffic traffic_;
};

/// The memory that a connection holds. A body that connections share counts for each.
std::uint64_t memory_bytes_of(const Client& client);

}  // namespace warren::broker

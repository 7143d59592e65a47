#pragma once
// The part of a client that does not depend on its protocol or role. It connects to a random node,
// records the connection, and goes on through another node when it loses patience.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "node/message/properties.h"
#include "tests/simulation/combined/plan.h"
#include "tests/simulation/combined/sockets.h"

namespace warren::simulation::combined {

enum class Phase : std::uint8_t {
  setup,    ///< Queues are declared, and MQTT sessions subscribe.
  traffic,  ///< The faults happen in this phase.
  finish,   ///< Publishers send nothing new, and workers empty the queues.
};

/// The things that all clients of a run share.
struct Scene {
  World& world;
  Site& site;
  Sockets& sockets;
  History& history;
  const Plan& plan;
  Phase phase{Phase::setup};
  /// An operation may begin. The traffic lasts a little longer, so that the last ones end in it.
  bool is_operable{false};
  /// Makes the clients act now, so that an operation meets their work.
  std::function<void()> hurry_clients{};
};

class Client {
 public:
  Client(Scene& scene, std::string name, ClientNetwork::MakeSession make_session);
  virtual ~Client() = default;

  const std::string& name() const { return name_; }
  /// Whether the client has done its part of the setup or the finish.
  virtual bool is_done() const = 0;
  /// Tells the client that a fault has just begun at its node, which is a good moment for a
  /// request.
  virtual void on_fault() {}
  /// Makes the client send its next publish, answer or commit now, so that a fault interrupts it.
  virtual void hurry() {}
  /// Null without a connection.
  const Machine* machine() const { return socket_ ? &socket_->machine() : nullptr; }
  void hang_up(std::string_view why);

 protected:
  virtual bool wants_connection() const = 0;
  virtual void on_connected() = 0;
  virtual void on_bytes(std::string_view bytes) = 0;
  /// Called about ten times a second while there is a connection.
  virtual void on_tick() = 0;
  /// May send the protocol's last frame.
  virtual void say_goodbye() = 0;

  void send(std::string bytes);
  /// A worker is absent during the setup, and in the traffic until it starts.
  bool is_time_to_work(Micros starts_at) const {
    return scene_.phase == Phase::finish ||
           (scene_.phase == Phase::traffic && world_.now() >= starts_at);
  }
  Connection& connection() { return history_.connections[connection_id_]; }
  /// Returns the index of the record.
  std::size_t record_delivery(QueueId queue, std::string_view body, bool is_redelivered);
  void record_answer(std::size_t delivery, Delivery::Answer answer);
  /// Begins the job if it is new, and returns whether it still takes time.
  bool is_working_on(std::size_t delivery, Micros longest_job);

  Scene& scene_;
  World& world_;
  History& history_;
  const Micros patience_;  ///< for an answer or a heartbeat
  ConnectionId connection_id_{0};

 private:
  void tick();
  void dial();

  const std::string name_;
  const ClientNetwork::MakeSession make_session_;
  const bool is_restless_;  ///< It changes its node now and then without a cause.
  std::shared_ptr<Socket> socket_;
  Micros busy_until_{0};
};

/// Hurries each client that has a connection.
void hurry_all(const std::vector<std::unique_ptr<Client>>& clients);
/// In the traffic, a worker returns or rejects one of `jobs_per_failure` jobs.
Delivery::Answer draw_answer(const Scene& scene, const Queue& queue,
                             std::uint64_t jobs_per_failure);
/// Empties the buffer.
std::string take_output(OutputBuffer& output);
/// The body of a message follows from its number.
std::string body_of(MessageId message, bool is_huge = false);
/// The same for a message that may have a size of its own.
std::string body_of(const History& history, MessageId id);
/// The properties that all publishers set. The header `key` has the message's key.
amqp::BasicProperties basic_properties_of(const Flow& flow, const Message& message);
/// Ends the run unless the body is that of a published message.
MessageId message_of(const History& history, std::string_view body);
/// The same for a stored record, which has several messages if it comes from the stream protocol.
std::vector<MessageId> messages_of(const History& history, const broker::MessageView& record);

}  // namespace warren::simulation::combined

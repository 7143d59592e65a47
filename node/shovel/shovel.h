#pragma once
// A running shovel. It consumes messages from a source, publishes them to a destination, and
// acknowledges those that the destination has accepted. Both ends are AMQP clients without sockets;
// the host carries their bytes to a broker, which may be this node. Pure.

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "node/shovel/client.h"
#include "node/shovel/definition.h"
#include "node/shovel/stamp.h"
#include "node/shovel/translator.h"
#include "node/shovel/unsettled.h"

namespace warren::shovel {

enum class End : std::uint8_t { source, destination };

/// The services that a shovel needs from its node. No method calls back synchronously.
class ShovelHost {
 public:
  virtual ~ShovelHost() = default;
  /// Connects to the broker at `uri`. The host later calls Shovel::connected() or Shovel::failed().
  virtual void connect(End end, const Uri& uri) = 0;
  /// Closes the connection. Pending output is sent if that is possible without waiting, and no more
  /// input arrives from that end.
  virtual void disconnect(End end) = 0;
  /// The shovel has moved all messages that it was meant to move, and is to be deleted.
  virtual void finished() = 0;
  virtual void status_changed() = 0;
  virtual std::int64_t wall_s() const = 0;
};

struct Status {
  /// `starting` applies only to the first start. When `terminated`, `reason` says why, and the
  /// shovel may retry.
  enum class State : std::uint8_t { starting, running, terminated } state{State::starting};
  std::string reason;
  std::uint64_t forwarded{0};  ///< messages published since the shovel started on this node
  std::size_t pending{0};      ///< published messages that await an answer
  std::optional<std::uint64_t> remaining;  ///< messages until it deletes itself
  bool blocked{false};                     ///< the destination has blocked publishing
  std::uint64_t refused{0};  ///< messages that the destination rejected and that were requeued
};

/// Owner: the host's thread. Invariants: 1. a message is acknowledged to the source only when the
/// destination has it, as the mode says; 2. with `src-delete-after` no more messages are taken than
/// are to be moved; 3. at most `prefetch` messages are between the ends.
class Shovel {
 public:
  Shovel(ShovelHost& host, Definition definition, std::string cluster);
  ~Shovel();
  Shovel(const Shovel&) = delete;
  Shovel& operator=(const Shovel&) = delete;

  void start(Millis now);
  /// Disconnects both ends at once. Unacknowledged messages stay in the source.
  void stop();

  // ---- from the host
  void connected(End end, Millis now);
  void failed(End end, const std::string& why, Millis now);
  void on_bytes(End end, std::string_view bytes, Millis now);
  /// Call about twice a second.
  void on_tick(Millis now);

  /// The bytes to send to that end; null while it is not connected.
  amqp::Output* output(End end);
  /// Whether the host should read from this end. False while the other end cannot accept more.
  bool reads(End end) const;

  const Definition& definition() const { return definition_; }
  Status status() const;
  /// The URI in use; null before the shovel runs.
  const Uri* uri(End end) const;

 private:
  class Side;
  enum class Phase : std::uint8_t { idle, connecting, preparing, running, ending, waiting };

  void connect(End end);
  void on_open(End end);
  void on_end(End end, const std::string& why);
  void fail_at(End end, const std::string& why);
  void leave();
  void enter(Status::State state, std::string reason);

  // the topology (shovel_topology.cpp)
  struct Wanted {
    const std::string& queue;
    const FieldTable& arguments;
    bool predeclared;
  };
  /// Makes sure that the queue exists, and calls `done` with its message count.
  void ensure_queue(End end, const Wanted& wanted, std::function<void(std::uint32_t)> done);
  /// Sends the declarations of an end from number `next` on: the source's, then the destination's.
  void declare(End end, std::size_t next);
  void prepare_destination();
  void prepare_source();
  void declare_own_queue();
  /// Starts consuming from `queue`, which holds `messages` messages.
  void consume(std::string queue, std::uint32_t messages);

  // messages
  void on_delivery(const Incoming& message);
  Result<void> publish(const Incoming& message);
  void on_confirm(std::uint64_t number, bool multiple, bool accepted);
  void acknowledge(std::size_t most);
  void settle();
  void return_refused();
  void look_for_end();
  void finish();
  void close_ends();

  Side& side(End end) { return *sides_[static_cast<std::size_t>(end)]; }
  const Side& side(End end) const { return *sides_[static_cast<std::size_t>(end)]; }

  ShovelHost& host_;
  const Definition definition_;
  const std::string cluster_;
  std::array<std::unique_ptr<Side>, 2> sides_;
  Phase phase_{Phase::idle};
  End connecting_{End::source};
  Millis now_{0};
  Millis again_at_{0};  ///< while waiting; 0 = never
  std::string queue_;   ///< the source queue
  std::optional<Stamp> stamp_;
  std::optional<Translator> translator_;
  Unsettled unsettled_;
  std::uint64_t published_{0};  ///< on this connection
  std::uint16_t prefetch_{0};
  std::optional<std::uint64_t> left_;  ///< messages to acknowledge before the shovel deletes itself
  Millis delivered_at_{0};             ///< time of the last delivery or queue check
  Millis returned_at_{0};              ///< when refused messages were last requeued
  Status status_;
};

}  // namespace warren::shovel

#pragma once
// A shovel at work: takes messages from a source, gives them to a destination, and acknowledges
// what the destination has. Both ends are AMQP clients without sockets; the host brings their bytes
// to a broker, which may be this node. Pure.

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "node/shovel/client.h"
#include "node/shovel/definition.h"
#include "node/shovel/stamp.h"
#include "node/shovel/unsettled.h"

namespace warren::shovel {

enum class End : std::uint8_t { source, destination };

/// What a shovel needs from its node. None of it calls back at once.
class ShovelHost {
 public:
  virtual ~ShovelHost() = default;
  /// Reaches the broker behind the URI; then Shovel::connected() or failed() comes.
  virtual void connect(End end, const Uri& uri) = 0;
  /// What waits in the output is sent if it can be at once; nothing comes from that end any more.
  virtual void disconnect(End end) = 0;
  /// All that it was made for is moved: the shovel deletes itself.
  virtual void finished() = 0;
  virtual void status_changed() = 0;
  virtual std::int64_t wall_s() const = 0;
};

struct Status {
  /// starting: for the first time; terminated: `reason` says why, perhaps it tries again.
  enum class State : std::uint8_t { starting, running, terminated } state{State::starting};
  std::string reason;
  std::uint64_t forwarded{0};              ///< messages published, since it runs on this node
  std::size_t pending{0};                  ///< of them, without an answer
  std::optional<std::uint64_t> remaining;  ///< messages until it deletes itself
  bool blocked{false};                     ///< the destination takes nothing for now
  std::uint64_t refused{0};  ///< messages that the destination did not take, and that went back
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
  /// Leaves both ends at once: what is unacknowledged stays in the source.
  void stop();

  // ---- from the host
  void connected(End end, Millis now);
  void failed(End end, const std::string& why, Millis now);
  void on_bytes(End end, std::string_view bytes, Millis now);
  /// About twice a second.
  void on_tick(Millis now);

  /// What is to be sent; null while that end is not connected.
  amqp::Output* output(End end);
  /// False: bytes of this end are to wait, as the other one takes no more.
  bool reads(End end) const;

  const Definition& definition() const { return definition_; }
  Status status() const;
  /// The URI in use; null before it runs.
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
  ClientOptions client_options(const Uri& uri) const;

  // the topology (shovel_topology.cpp)
  struct Wanted {
    const std::string& queue;
    const FieldTable& arguments;
    bool predeclared;
  };
  /// `done` with the number of messages that wait in it.
  void ensure_queue(End end, const Wanted& wanted, std::function<void(std::uint32_t)> done);
  /// Sends the declarations of an end from number `next` on: the source's, then the destination's.
  void declare(End end, std::size_t next);
  void prepare_destination();
  void prepare_source();
  void declare_own_queue();
  /// It takes messages from `queue`, in which so many wait.
  void consume(std::string queue, std::uint32_t messages);

  // messages
  void on_delivery(const Incoming& message);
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
  std::string queue_;   ///< that it takes messages from
  std::optional<Stamp> stamp_;
  Unsettled unsettled_;
  std::uint64_t published_{0};  ///< on this connection
  std::uint16_t prefetch_{0};
  std::optional<std::uint64_t> left_;  ///< to be acknowledged, until it has done its work
  Millis delivered_at_{0};             ///< the last message, or look at the queue
  Millis returned_at_{0};              ///< the last refused messages went back
  Status status_;
};

}  // namespace warren::shovel

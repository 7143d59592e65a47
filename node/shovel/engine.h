#pragma once
// The engine of shovels and federation links. It connects a source and a destination, tries their
// URIs in order, tracks the messages between them, and starts again after a failure. Both ends are
// AMQP clients without sockets; the host carries their bytes to a broker, which may be this node.
// Pure.

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/shovel/client.h"
#include "node/shovel/move_batches.h"
#include "node/shovel/move_host.h"
#include "node/shovel/unsettled.h"

namespace warren::shovel {

/// Federation has its own words for the two ends.
enum class End : std::uint8_t { source, destination, upstream = source, downstream = destination };

/// The services that an engine needs from its node. No method calls back synchronously.
class EngineHost {
 public:
  virtual ~EngineHost() = default;
  /// Connects to the broker at `uri`. The host later calls Engine::connected() or Engine::failed().
  virtual void connect(End end, const Uri& uri) = 0;
  /// Closes the connection. Pending output is sent if that is possible without waiting, and no more
  /// input arrives from that end.
  virtual void disconnect(End end) = 0;
  /// The state or the reason has changed.
  virtual void status_changed() = 0;
  /// Null if the host makes no atomic commits.
  virtual MoveHost* moves() { return nullptr; }
};

/// After every call, the host sends the output of both ends and looks at reads().
/// Owner: the host's thread.
class Engine {
 public:
  virtual ~Engine();
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  void start(Millis now);
  /// Disconnects both ends at once. Unacknowledged messages stay in the source, and start() may
  /// follow.
  void stop();

  void connected(End end, Millis now);
  void failed(End end, const std::string& why, Millis now);
  void on_bytes(End end, std::string_view bytes, Millis now);
  /// Call about twice a second.
  void on_tick(Millis now);
  /// The bytes to send to that end; null while it is not connected.
  amqp::Output* output(End end);
  /// Whether the host should read from this end. False while the other end cannot accept more.
  virtual bool reads(End end) const = 0;
  /// Whether a session of this node should keep a message that all its queues have refused, and
  /// try it again. Otherwise the session sends a nack, and the message returns to the source.
  virtual bool keeps_refused() const { return !is_ending(); }
  /// The URI that is in use, or that was tried last.
  const Uri& uri_of(End end) const;
  /// Whether commits may still wait for the destination. The host then reports the source's number
  /// of unacknowledged messages, which include theirs.
  bool take_doubt() { return std::exchange(has_new_waits_, false) || unconfirmed_moves_ != 0; }
  void note_unacknowledged(std::uint64_t messages);

 protected:
  enum class Phase : std::uint8_t {
    idle,
    connecting,
    preparing,
    running,
    waiting,   ///< for the next attempt, until deadline_
    draining,  ///< waits for the last confirms, until deadline_ at most
    leaving,   ///< closes both ends after a drain, until the same time
    closing,   ///< closes both ends, because its work is done
    cleaning,  ///< deletes its queue at the source, on a connection of its own
    finished,  ///< the host has yet to be told
  };
  struct Consumer {
    std::string queue, tag, arguments;
    std::uint16_t prefetch{0};
    bool no_ack{false};
  };

  /// Requires: each end has a URI.
  Engine(EngineHost& host, std::vector<Uri> sources, std::vector<Uri> destinations);

  virtual std::unique_ptr<Endpoint> make_endpoint(End end, ClientHandler& handler) = 0;
  virtual void on_start() {}
  /// Connects the destination when the source is open, and then calls on_both_open().
  virtual void on_open(End end);
  virtual void on_both_open() = 0;
  virtual void on_delivery(const Incoming& message) = 0;
  /// Sends a delivery to the destination. Errors: the message is malformed.
  virtual Result<void> publish(const Incoming& message) = 0;
  virtual void on_confirm(std::uint64_t number, bool multiple, bool accepted) = 0;
  /// So many deliveries are not held any more, and may have been moved.
  virtual void on_moves_in_doubt(std::size_t /*count*/) {}
  /// So many deliveries that waited for a commit are about to be published with confirms.
  virtual void on_switch_to_confirms(std::size_t /*count*/) {}
  /// Calls fail(), except while closing. Then on_both_closed() follows the end of the second one.
  virtual void on_end(End end, const std::string& why);
  /// It is also called when a drain has run out of time.
  virtual void on_both_closed() = 0;
  virtual void fail(End end, const std::string& why) = 0;
  /// Sends whatever is due after an input.
  virtual void settle() = 0;
  virtual void tick() = 0;
  /// Acknowledges all that the destination has confirmed, as far as the source allows.
  virtual void acknowledge_confirmed() = 0;
  /// Whether the source delivers a requeued message again.
  virtual bool can_requeue() const { return true; }
  /// Whether the silence of this end counts as a failure.
  virtual bool expects_answers(End end) const { return reads(end); }
  virtual void before_disconnect(Endpoint& /*endpoint*/) {}
  /// Disconnects both ends, and forgets the messages between them.
  virtual void leave();

  void connect(End end);
  /// Connects this end to its next URI. Returns false if there is none.
  bool try_next_uri(End end);
  void rewind_uris();
  /// Whether the host is connected or connecting for this end.
  bool is_reached(End end) const;
  /// Null while that end is not connected.
  Endpoint* endpoint(End end) const;
  /// Requires: that end is connected, and speaks AMQP 0-9-1.
  Client& client(End end) const { return static_cast<Client&>(*endpoint(end)); }
  /// Whether so much waits to be sent to the destination that the source must not be read.
  bool destination_is_full() const;

  // atomic commits (engine_commits.cpp)
  /// Chooses between confirms and atomic commits.
  void select_mode(const Move& move, std::function<void()> done);
  /// Requires: `batches_` is set.
  void keep_for_commit(const Incoming& message);
  /// Commits up to so many of the kept deliveries, unless a commit is under way or has to wait.
  void commit(std::uint64_t most);

  /// `done` may be empty.
  void begin_consuming(Consumer consumer, std::function<void()> done);
  /// Requires: consuming(), and no call to the source is under way.
  void cancel();
  /// Whether deliveries of an AMQP 0-9-1 source may arrive.
  bool consuming() const { return consumer_tag_.has_value(); }
  /// Returns the messages that the destination has refused to the source, and counts them.
  std::size_t requeue_refused();
  /// Acknowledges the confirmed messages one by one, so that an unconfirmed one does not use up the
  /// prefetch. Requires: the source speaks AMQP 0-9-1.
  void acknowledge_each();
  void close_ends();
  /// Stops the deliveries, settles them at the source, and closes both ends. on_both_closed()
  /// follows within a few seconds. Requires: the phase is `running` or `closing`.
  void begin_drain(Millis now);
  bool is_ending() const { return phase_ == Phase::draining || phase_ == Phase::leaving; }

  Phase phase_{Phase::idle};
  Millis now_{0};
  Millis deadline_{0};
  Unsettled unsettled_;
  std::uint64_t published_{0};               ///< on this connection
  bool blocked_{false};                      ///< the destination has blocked publishing
  std::optional<MoveBatches> batches_;       ///< set while atomic commits are used
  std::uint64_t forwarded_{0}, refused_{0};  ///< since the engine started on this node
  std::uint64_t unconfirmed_moves_{0};  ///< they have left the engine, and may not have arrived

 private:
  class Side;

  void disconnect(End end);
  void continue_drain();
  void select_confirms(std::function<void()> done);
  void select_transactions(std::function<void()> done);
  void on_committed();
  /// Looks for the message that has caused an error. Requires: the destination has a new channel.
  void halve_batch(End end, const std::string& why);
  /// Requires: the destination has a new channel.
  void switch_to_confirms();
  Side& side(End end) const { return *sides_[static_cast<std::size_t>(end)]; }

  EngineHost& engine_host_;
  std::array<std::unique_ptr<Side>, 2> sides_;
  std::optional<std::string> consumer_tag_;
  bool do_parts_wait_{false}, has_new_waits_{false};  ///< see Move::By::exchange_link
};

}  // namespace warren::shovel

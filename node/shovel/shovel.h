#pragma once
// A running shovel. It consumes messages from a source, publishes them to a destination, and
// acknowledges those that the destination has accepted. Pure.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/shovel/amqp10_endpoint.h"
#include "node/shovel/definition.h"
#include "node/shovel/engine.h"
#include "node/shovel/stamp.h"
#include "node/shovel/stream_progress.h"
#include "node/shovel/translator.h"

namespace warren::shovel {

class ShovelHost : public EngineHost {
 public:
  /// The shovel has moved all messages that it was meant to move, and is to be deleted.
  virtual void finished() = 0;
  /// The shovel has ended after Shovel::drain().
  virtual void drained() {}
  virtual std::int64_t wall_s() const = 0;
  /// Whether the source queue is a stream. The result is empty if the host cannot know that.
  virtual std::optional<bool> is_stream(const std::string& /*queue*/) const { return std::nullopt; }
  /// Returns the last Shovel::stream_place() in that stream that the host has stored. The result is
  /// empty if the shovel must ask again later.
  virtual std::optional<StreamStart> open_stream(const std::string& /*queue*/) {
    return StreamStart{};
  }
  /// The stream has other messages at the offsets that were moved.
  virtual void forget_stream() {}
  /// The next publish awaits a confirm, and has this offset in the source stream.
  virtual void note_offset(std::optional<std::int64_t> /*offset*/) {}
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
  bool is_atomic{false};                   ///< it moves messages by atomic commits
  std::uint64_t refused{0};  ///< messages that the destination rejected and that are repeated
};

/// Owner: the host's thread. Invariants: 1. a message is acknowledged to the source only when the
/// destination has it, as the mode says; 2. with `src-delete-after` no more messages are taken than
/// are to be moved, except from an AMQP 0-9-1 queue with message groups, which gets them back; 3.
/// at most `prefetch` messages are between the ends.
class Shovel final : public Engine {
 public:
  Shovel(ShovelHost& host, Definition definition, std::string cluster);

  /// Takes no further message, and stops when the source knows of all that the destination has
  /// confirmed. The next start then repeats nothing. It may call ShovelHost::drained() at once.
  void drain(Millis now);

  bool reads(End end) const override;
  const Definition& definition() const { return definition_; }
  Status status() const;
  std::optional<StreamPlace> stream_place() const {
    return stream_ ? stream_->place(left_) : std::nullopt;
  }

 private:
  std::unique_ptr<Endpoint> make_endpoint(End end, ClientHandler& handler) override;
  void on_both_open() override;
  void on_end(End end, const std::string& why) override;
  void on_both_closed() override;
  void fail(End end, const std::string& why) override;
  void tick() override;
  void leave() override;
  /// A commit waits for as long as the destination blocks publishing.
  bool expects_answers(End end) const override {
    return end == End::destination && batches_ ? !blocked_ : reads(end);
  }
  bool speaks_amqp10(End end) const {
    return (end == End::source ? definition_.source.address : definition_.destination.address)
        .has_value();
  }
  /// Null unless that end is connected and speaks AMQP 1.0.
  Amqp10Endpoint* amqp10_end(End end) const {
    return speaks_amqp10(end) ? static_cast<Amqp10Endpoint*>(endpoint(end)) : nullptr;
  }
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
  /// Returns false if the host does not know yet where the source stream continues.
  bool find_place();
  Consumer consumer() const;

  // messages
  void on_delivery(const Incoming& message) override;
  /// Returns false if a delivery of a stream is not to be forwarded.
  bool follows_place(const Incoming& message);
  void forward(const Incoming& message);
  Result<void> publish(const Incoming& message) override;
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override;
  void acknowledge(std::size_t most);
  void acknowledge_confirmed() override;
  bool can_requeue() const override { return !stream_; }
  void settle() override;
  void commit_next();
  void on_moves_in_doubt(std::size_t count) override;
  void on_switch_to_confirms(std::size_t count) override;
  void return_refused();
  void read_refused_again();
  void look_for_end();
  void finish();

  ShovelHost& host_;
  const Definition definition_;
  const std::string cluster_;
  std::string queue_;  ///< the source queue
  std::optional<Stamp> stamp_;
  std::optional<Translator> translator_;
  std::uint16_t prefetch_{0};
  std::optional<std::uint64_t> left_;  ///< messages to acknowledge before the shovel deletes itself
  Millis delivered_at_{0};             ///< time of the last delivery or queue check
  Millis returned_at_{0};              ///< when refused messages were last requeued
  bool source_awaits_acks_{false};  ///< it holds messages back until earlier ones are acknowledged
  std::vector<std::uint64_t> surplus_;         ///< deliveries beyond `left_`; at most `prefetch_`
  std::optional<StreamProgress> stream_;       ///< set if the source is a stream
  std::optional<std::uint32_t> awaits_place_;  ///< with the `messages` of consume()
  Status status_;
};

}  // namespace warren::shovel

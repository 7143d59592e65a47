#pragma once
// The channel of one lane on a shared connection. Its failure does not affect the others. Pure.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "node/migration/queues/shared_link.h"
#include "node/shovel/content_reader.h"

namespace warren::migration {

/// It must not be destroyed from within one of its events. A refused call, a cancelled consumer and
/// a returned message each end it with an error.
class LaneChannel {
 public:
  struct Events {
    std::function<void(const shovel::Incoming&)> delivery;
    std::function<void()> empty;
    std::function<void(std::uint64_t number, bool multiple, bool accepted)> confirm;
    std::function<void()> after_input;
  };

  /// The channel opens when the link is ready. Requires: the link has a free channel, or has ended.
  LaneChannel(std::shared_ptr<SharedLink> link, Events events);
  ~LaneChannel();
  LaneChannel(const LaneChannel&) = delete;
  LaneChannel& operator=(const LaneChannel&) = delete;

  SharedLink& link() const { return *link_; }
  bool is_open() const { return state_ == State::open && link_->is_ready(); }
  bool can_call() const { return is_open() && !on_answer_; }
  bool has_ended() const { return state_ == State::closed || !link_->error().empty(); }
  const std::string& error() const { return error_.empty() ? link_->error() : error_; }

  /// Requires: no other call is waiting for its answer.
  template <class Ok, class Method>
  void call(const Method& method, std::function<void(const Ok&)> done) {
    if (!is_open()) return;
    await(Ok::kId);
    on_answer_ = [this, done = std::move(done)](std::string_view arguments) {
      if (Ok answer; read(arguments, answer)) done(answer);
    };
    write(method);
  }
  template <class Method>
  void send(const Method& method) {
    if (is_open()) write(method);
  }
  /// Requires: is_open(). Errors: the properties do not fit into a frame.
  Result<void> publish(const amqp::BasicPublish& to, std::string_view properties,
                       const BlockRef& body);
  /// The broker requeues the unacknowledged messages. No message or confirm arrives after this.
  void close();
  /// Ends the link if an answer is overdue, because nothing else frees the channel's messages.
  void tick();
  /// Charges the messages that the lane keeps in memory to the link's budget.
  void set_held_bytes(std::size_t bytes);

 private:
  friend class SharedLink;
  enum class State : std::uint8_t { waiting, opening, open, closing, closed };

  template <class Method>
  void write(const Method& method) {
    if (link_->is_ready()) link_->link_->client().output().method(number_, method);
  }
  template <class Method>
  bool read(std::string_view arguments, Method& method) {
    if (amqp::decode(arguments, method)) return true;
    fail("a method is malformed");
    return false;
  }
  void open();
  void await(amqp::MethodId answer);
  void fail(std::string_view why);
  void on_method(amqp::MethodId id, std::string_view arguments);
  void on_notice(amqp::MethodId id, std::string_view arguments);
  void on_content(std::uint8_t type, std::string_view payload);

  const std::shared_ptr<SharedLink> link_;
  const Events events_;
  const std::uint16_t number_;
  State state_{State::waiting};
  amqp::MethodId awaited_{0};
  Millis asked_at_{0};
  std::function<void(std::string_view)> on_answer_;
  shovel::ContentReader content_;
  std::size_t held_bytes_{0};
  std::string error_;
};

}  // namespace warren::migration

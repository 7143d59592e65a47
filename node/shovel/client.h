#pragma once
// The client's side of an AMQP connection with one channel, as a pure state machine: bytes in,
// bytes out through an Output. Knows no socket, thread or clock.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/field_table.h"
#include "node/wire/amqp091/output.h"

namespace warren::shovel {

struct ClientOptions {
  std::string user{"guest"}, password{"guest"};
  std::string mechanism{"PLAIN"};  ///< or EXTERNAL: the certificate says who it is
  std::string vhost{"/"};
  std::string name;               ///< of the connection, for people
  std::uint16_t heartbeat_s{10};  ///< 0 = none
  std::uint32_t frame_max{131'072};
  Millis answer_ms{70'000};  ///< without one the connection has failed
};

/// A message from the server; views hold during the call, `keep` owns the body of a large one.
struct Incoming {
  std::uint64_t tag{0};
  std::string_view exchange, routing_key, properties, body;
  BlockRef keep;
};

class ClientHandler {
 public:
  virtual ~ClientHandler() = default;
  /// The channel is open: calls may begin.
  virtual void on_open() = 0;
  virtual void on_delivery(const Incoming& message) = 0;
  /// The server has, or refuses, the publish of that number, or all up to it.
  virtual void on_confirm(std::uint64_t number, bool multiple, bool accepted) = 0;
  /// No queue took a mandatory message.
  virtual void on_return(std::string_view reply_text) = 0;
  /// The server takes no publishes for a while, or again.
  virtual void on_blocked(bool blocked) = 0;
  /// The last call: why the connection is of no use any more. "" = close() is done.
  virtual void on_end(const std::string& why) = 0;
};

/// Owner: the shovel. Invariants: 1. one call is under way at most; 2. nothing is sent behind
/// connection.close; 3. what the handler hears does not depend on how the bytes were cut.
class Client {
 public:
  Client(ClientHandler& handler, ClientOptions options, Millis now);

  void on_bytes(std::string_view bytes, Millis now);
  /// Heartbeats and time limits; about twice a second. `reading`: bytes from the server are taken.
  void on_tick(Millis now, bool reading);

  /// Sends a method and waits for its answer. `refused`: the server closed the channel because of
  /// it, and a new one is open; without it that ends the connection.
  /// Requires: on_open() was called, and no call is under way.
  template <class Ok, class Method>
  void call(const Method& method, std::function<void(const Ok&)> done,
            std::function<void(std::uint16_t code, const std::string& text)> refused = {}) {
    begin_call(
        Ok::kId,
        [done = std::move(done)](std::string_view arguments) {
          Ok ok;
          if (!amqp::decode(arguments, ok)) return false;
          done(ok);
          return true;
        },
        std::move(refused));
    output_.method(kChannel, method);
  }
  bool calling() const { return answer_ != 0; }
  /// Sends a method that has no answer.
  template <class Method>
  void send(const Method& method) {
    if (state_ == State::running) output_.method(kChannel, method);
  }
  void publish(const amqp::BasicPublish& to, std::string_view properties, std::string_view body,
               const BlockRef& keep);
  /// What was sent before is done when on_end("") comes.
  void close();
  /// Its handler hears nothing any more.
  void abandon() { state_ = State::over; }

  amqp::Output& output() { return output_; }
  bool running() const { return state_ == State::running; }
  bool over() const { return state_ == State::over; }

 private:
  enum class State : std::uint8_t { start, tune, open, channel, running, closing, over };
  static constexpr std::uint16_t kChannel = 1;
  using Answer = std::function<bool(std::string_view)>;
  using Refusal = std::function<void(std::uint16_t, const std::string&)>;

  void begin_call(amqp::MethodId answer, Answer done, Refusal refused);
  std::size_t take_frame(std::string_view bytes);
  void connection_method(amqp::MethodId id, std::string_view arguments);
  void channel_method(amqp::MethodId id, std::string_view arguments);
  void on_start(std::string_view arguments);
  void on_tune(std::string_view arguments);
  void on_channel_close(std::string_view arguments);
  bool begin_content(amqp::MethodId id, std::string_view arguments);
  void content_header(std::string_view payload);
  void content_body(std::string_view payload);
  void end_content();
  void fail(std::string why);
  void fail_unexpected(std::string_view what);

  ClientHandler& handler_;
  const ClientOptions options_;
  amqp::Output output_;
  State state_{State::start};
  std::uint32_t frame_max_;
  std::uint16_t heartbeat_s_{0};
  Millis now_;
  Millis received_, beat_;  ///< the last bytes; the last heartbeat sent
  Millis asked_;            ///< since when an answer is due; 0 = none is
  std::string kept_;        ///< the beginning of a frame
  // the call under way
  amqp::MethodId answer_{0};
  Answer done_;
  Refusal refused_;
  std::function<void()> reopened_;  ///< behind a refused call
  // the content under way
  struct Content {
    amqp::MethodId method{0};  ///< 0 = none
    bool has_header{false};
    std::uint64_t tag{0}, size{0};
    std::string exchange, routing_key, properties, text;
    BlockRef body;
  } content_;
};

}  // namespace warren::shovel

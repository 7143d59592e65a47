#pragma once
// The client's side of an AMQP connection with one channel, as a pure state machine: bytes in,
// bytes out through an Output. Knows no socket, thread or clock.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/field_table.h"
#include "node/shovel/content_reader.h"
#include "node/shovel/endpoint.h"
#include "node/shovel/uri.h"
#include "node/wire/amqp091/output.h"

namespace warren::shovel {

inline constexpr std::string_view kConsumerTag = "shovel";

struct ClientOptions {
  std::string user{"guest"}, password{"guest"};
  std::string mechanism{"PLAIN"};  ///< or EXTERNAL, for a client certificate
  std::string vhost{"/"};
  std::string name;  ///< the connection name shown to operators
  std::string information{"A shovel"};
  std::uint16_t heartbeat_s{10};  ///< 0 = none
  std::uint32_t frame_max{131'072};
  Millis answer_ms{70'000};  ///< the connection fails if a reply takes longer
};

/// Returns the options that a URI asks for, with the connection name `name`.
ClientOptions client_options(const Uri& uri, std::string name);

class ClientHandler {
 public:
  virtual ~ClientHandler() = default;
  /// The channel is open: calls may begin.
  virtual void on_open() = 0;
  virtual void on_delivery(const Incoming& message) = 0;
  /// A basic.get has found no message. A message that it finds goes to on_delivery().
  virtual void on_empty() {}
  /// The server has confirmed or rejected the publish with this number, or with `multiple` all
  /// publishes up to it.
  virtual void on_confirm(std::uint64_t number, bool multiple, bool accepted) = 0;
  /// A mandatory message was returned as unroutable.
  virtual void on_return(std::string_view reply_text) = 0;
  /// The server has blocked or unblocked publishing.
  virtual void on_blocked(bool blocked) = 0;
  /// Takes a frame of a channel above 1. Returns false if the handler opens no such channels.
  virtual bool on_frame(std::uint16_t /*channel*/, std::uint8_t /*type*/,
                        std::string_view /*payload*/) {
    return false;
  }
  /// The final callback. `why` says why the connection ended, and is empty after a completed
  /// close().
  virtual void on_end(const std::string& why) = 0;
};

/// Owner: the shovel. Invariants: 1. at most one call is in progress; 2. nothing is sent after
/// connection.close; 3. the handler's callbacks do not depend on how the input was split.
class Client final : public Endpoint {
 public:
  Client(ClientHandler& handler, ClientOptions options, Millis now);

  void on_bytes(std::string_view bytes, Millis now) override;
  void on_tick(Millis now, bool reading) override;

  /// Sends a method and waits for its reply. If the server closes the channel instead, a new
  /// channel is opened and `refused` is called. Without `refused`, the connection ends.
  /// Requires: on_open() was called, and no call is under way.
  template <class Ok, class Method>
  void call(const Method& method, std::function<void(const Ok&)> done,
            // NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved below.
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
  /// Replaces the channel with a new one, which is in neither confirm mode nor a transaction.
  /// Requires: as call().
  void reopen_channel(std::function<void()> done);
  bool calling() const { return answer_ != 0; }
  /// Sends a method that has no answer.
  template <class Method>
  void send(const Method& method) {
    if (state_ == State::running) output_.method(kChannel, method);
  }
  /// A message whose properties do not fit into a frame is not sent, and too_large() says so.
  void publish(const amqp::BasicPublish& to, std::string_view properties, std::string_view body,
               const BlockRef& keep);
  /// Publishes on a channel that the handler has opened. Errors: the properties do not fit.
  Result<void> publish_on(std::uint16_t channel, const amqp::BasicPublish& to,
                          std::string_view properties, std::string_view body, const BlockRef& keep);
  /// The highest channel number that the server allows.
  std::uint16_t channel_max() const { return channel_max_; }
  const std::string& too_large() const override { return too_large_; }
  void acknowledge(std::uint64_t tag) override { send(amqp::BasicAck{tag, true}); }
  void requeue(std::uint64_t tag) override { send(amqp::BasicNack{tag, false, true}); }
  void stop_consuming() override { send(amqp::BasicCancel{kConsumerTag, true}); }
  void close() override;
  void abandon() override { state_ = State::over; }

  amqp::Output& output() override { return output_; }
  std::size_t unsent() const override { return output_.size(); }
  bool running() const override { return state_ == State::running; }
  bool over() const { return state_ == State::over; }
  /// The name of the server's cluster; empty if the server has not given one.
  const std::string& cluster_name() const { return cluster_name_; }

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
  void content_frame(std::uint8_t type, std::string_view payload);
  void fail(const std::string& why);
  void fail_unexpected(std::string_view what);

  ClientHandler& handler_;
  const ClientOptions options_;
  amqp::Output output_;
  State state_{State::start};
  std::uint32_t frame_max_;
  std::uint16_t heartbeat_s_{0}, channel_max_{0};
  Millis now_;
  Millis received_, beat_;  ///< the last bytes; the last heartbeat sent
  Millis asked_;            ///< when the pending request was sent; 0 = none
  std::string kept_;        ///< an incomplete frame
  std::string cluster_name_, too_large_;
  // the call under way
  amqp::MethodId answer_{0};
  Answer done_;
  Refusal refused_;
  std::function<void()> reopened_;  ///< runs when the channel has reopened after a refusal
  ContentReader content_;
};

}  // namespace warren::shovel

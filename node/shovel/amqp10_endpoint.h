#pragma once
// One end of a shovel that speaks AMQP 1.0: a connection with a single link. Pure.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "node/shovel/client.h"
#include "node/shovel/definition.h"
#include "node/shovel/endpoint.h"
#include "node/wire/amqp10/client/link_client.h"

namespace warren::shovel {

/// Owner: the shovel.
class Amqp10Endpoint final : public Endpoint, private amqp10::LinkClient::Handler {
 public:
  Amqp10Endpoint(ClientHandler& handler, const Definition& definition, bool is_destination,
                 const Uri& uri, Millis now);

  /// Attaches the link. A source then gets `prefetch` messages at a time.
  void attach(std::uint16_t prefetch, std::function<void()> attached);
  /// Sends the message, unless it exceeds the limit that the broker has named.
  void publish(std::string_view message);
  const std::string& too_large() const override { return too_large_; }

  void on_bytes(std::string_view bytes, Millis now) override;
  void on_tick(Millis now, bool reading) override;
  amqp::Output& output() override;
  std::size_t unsent() const override { return output_.size() + written_.size() + link_.backlog(); }
  bool running() const override { return link_.attached(); }
  void acknowledge(std::uint64_t tag) override { link_.accept_up_to(tag); }
  void requeue(std::uint64_t tag) override { link_.release(tag); }
  void lower_prefetch(std::uint16_t prefetch) { link_.set_prefetch(prefetch); }
  void stop_consuming() override { link_.set_prefetch(0); }
  void close() override { link_.close(); }
  void abandon() override;

 private:
  void on_session() override { handler_.on_open(); }
  void on_attached() override;
  void on_message(std::uint64_t number, std::string_view message) override;
  void on_outcome(std::uint64_t number, bool accepted) override {
    handler_.on_confirm(number, false, accepted);
  }
  void on_end(const std::string& why) override { handler_.on_end(why); }
  void set_blocked(bool blocked);

  ClientHandler& handler_;
  std::string written_;  ///< by the link, and not yet moved to the output
  amqp::Output output_;
  amqp10::LinkClient link_;
  std::function<void()> attached_;
  std::string too_large_;
  std::uint16_t prefetch_{0};
  std::uint64_t transferred_{0};  ///< at the last tick
  bool blocked_{false}, abandoned_{false};
};

}  // namespace warren::shovel

#pragma once
// One end of a shovel: the URI in use and its client. Private to the shovel.

#include <memory>
#include <utility>
#include <vector>

#include "node/shovel/amqp10_endpoint.h"
#include "node/shovel/shovel.h"

namespace warren::shovel {

/// Owner: the shovel.
class Shovel::Side final : public ClientHandler {
 public:
  Side(Shovel& shovel, End end, const std::vector<Uri>& all)
      : uris(all), shovel_(shovel), end_(end) {}

  /// The client may still be on the call stack, so it is destroyed later, with the next client or
  /// tick.
  void drop_client() {
    if (!endpoint) return;
    endpoint->abandon();
    former_.push_back(std::move(endpoint));
    client = nullptr;
    link = nullptr;
  }
  void forget_former() { former_.clear(); }

  void on_open() override { shovel_.on_open(end_); }
  void on_delivery(const Incoming& message) override { shovel_.on_delivery(message); }
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override {
    shovel_.on_confirm(number, multiple, accepted);
  }
  void on_return(std::string_view reply_text) override {
    shovel_.fail_at(end_, "the queue is gone: " + std::string(reply_text));
  }
  void on_blocked(bool blocked) override {
    if (end_ == End::destination) shovel_.status_.blocked = blocked;
  }
  void on_end(const std::string& why) override { shovel_.on_end(end_, why); }

  const std::vector<Uri>& uris;
  std::size_t at{0};    ///< the URI in use
  bool reached{false};  ///< the host is connected or connecting for this end
  std::unique_ptr<Endpoint> endpoint;
  Client* client{nullptr};        ///< the endpoint, if it speaks AMQP 0-9-1
  Amqp10Endpoint* link{nullptr};  ///< the endpoint, if it speaks AMQP 1.0

 private:
  Shovel& shovel_;
  const End end_;
  std::vector<std::unique_ptr<Endpoint>> former_;
};

}  // namespace warren::shovel

#pragma once
// The subscriptions of a STOMP session: SUBSCRIBE, UNSUBSCRIBE, ACK, NACK, and MESSAGE frames.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "node/clients/subscriptions.h"
#include "node/protocols/stomp/connection.h"
#include "node/protocols/stomp/queues.h"

namespace warren::stomp {

/// Owner: the session.
class Consumers {
 public:
  Consumers(Connection& connection, broker::Caller& caller, DestinationQueues& queues)
      : connection_(connection), caller_(caller), queues_(queues), subscriptions_(caller) {}

  void on_subscribe();
  void on_unsubscribe();
  void on_ack() { settle(broker::Settle::ack); }
  void on_nack();
  /// Whether the current frame is a long ACK or NACK whose receipt waits for its slices.
  bool owes_receipt() const { return owes_receipt_; }
  /// Does the rest of a long ACK or NACK at once, if there is one.
  void finish_settlement();
  /// Calls `then` with the queue behind a /temp-queue/ destination. The first call for a
  /// destination declares the queue and subscribes to it.
  void reply_queue(const std::string& destination, const DestinationQueues::Named& then);

  broker::Subscriptions& subscriptions() { return subscriptions_; }
  const broker::Subscriptions& subscriptions() const { return subscriptions_; }

 private:
  enum class AckMode : std::uint8_t { automatic, cumulative, individual };
  struct Request {
    std::string tag;
    std::optional<std::string> id;
    std::string queue;
    AckMode mode{AckMode::automatic};
    bool owns_queue{false};     ///< the queue was declared for this subscription
    bool starts_closed{false};  ///< it takes no message before complete_subscribe()
    std::uint32_t prefetch{0};
    FieldTable arguments;
  };
  class Consumer final : public broker::Subscription {
   public:
    Consumer(Consumers& owner, Request from) : request(std::move(from)), consumers_(owner) {}
    void on_delivery(const broker::Delivery& delivery) override {
      consumers_.write(*this, delivery);
    }

    const Request request;
    std::deque<std::uint64_t> unacknowledged;  ///< delivery tags; only for AckMode::cumulative
    std::uint64_t last_tag{0};

   private:
    void on_cancelled() override { consumers_.on_cancelled(*this); }
    Consumers& consumers_;
  };

  OrRefusal<Request> read_request() const;
  void consume(const Request& request, const std::function<void()>& then,
               broker::Attempt attempt = {});
  void bind(const Destination& source, const std::string& queue, const std::string& tag);
  void complete_subscribe(const std::string& tag);
  void settle(broker::Settle how);
  bool settle_in_slices(Consumer& consumer, std::uint64_t tag, broker::Settle how);
  bool settle_through(Consumer& consumer, std::uint64_t tag, broker::Settle how);
  void write(Consumer& consumer, const broker::Delivery& delivery);
  void on_cancelled(const Consumer& consumer);

  Connection& connection_;
  broker::Caller& caller_;
  DestinationQueues& queues_;
  broker::Subscriptions subscriptions_;
  std::map<std::string, Consumer*, std::less<>> by_tag_;  // owned by subscriptions_
  std::string head_;                                      // of the MESSAGE frame being written
  bool owes_receipt_{false};
};

}  // namespace warren::stomp

#pragma once
// A link on which the client receives the messages of a queue or a stream.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "node/protocols/amqp10/outgoing_link.h"
#include "node/wire/amqp10/address.h"
#include "node/wire/amqp10/filter/stream_filter.h"

namespace warren::amqp10 {

/// The queue always sees a consumer that acknowledges, because only such a consumer gets exactly
/// its credit from another node. For settled deliveries and streams, the session acknowledges.
class ConsumerLink final : public OutgoingLink {
 public:
  using OutgoingLink::OutgoingLink;
  ~ConsumerLink() override;

  void flush() override;
  void tick(Millis now) override;
  FieldTable describe() const override;

 private:
  class Sink;

  void open() override;
  void bind_own_queue(const Address& source);
  void subscribe(broker::Attempt attempt = {});
  broker::ConsumerSpec consumer_spec(const metadata::QueueDef& def);
  void leave(const Then& then) override;
  void on_credit() override;
  void deliver(const broker::Delivery& delivery);
  void on_cancelled();
  void set_active(bool active);
  void on_timed_out(std::span<const std::uint64_t> tags);
  void want_flush();
  void ask_depth();
  void ask_for_end_of_stream();
  bool is_held_up() const;
  void answer(bool exhausted);

  std::string queue_, tag_;
  Sink* sink_{nullptr};  // owned by Subscriptions; it clears this pointer when it is destroyed
  std::optional<StreamFilter> filter_;
  std::vector<broker::Position> skipped_;  // by the filter, and not acknowledged yet
  broker::HolderId holder_{0};             // known from the first delivery on
  std::optional<Fault> cancellation_;
  bool flush_due_{false}, asking_{false};
  bool is_single_{false};  // the queue has a single active consumer
  bool active_{false};     // this link is that consumer
  /// After a timeout, the single active consumer leaves its queue, so that another one takes over.
  /// It is `due` to subscribe again when the client has settled the released deliveries.
  enum class Absence : std::uint8_t { none, waits, due } absence_{Absence::none};
  std::uint64_t events_{0};  // counts flows and deliveries, which outdate the queue's answer
  broker::Figure available_;
  Millis busy_ms_{0};  // the time of the last event
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::amqp10

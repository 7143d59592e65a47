#pragma once
// Encodes a stored message of any protocol for a reader of AMQP 1.0. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/message/message.h"
#include "node/message/properties.h"
#include "node/wire/amqp10/message/stored_sections.h"

namespace warren::amqp10 {

/// The facts that the queue reports with one delivery.
struct DeliveryFacts {
  bool first_acquirer{true};
  std::uint32_t delivery_count{0};             ///< the header's field: failed deliveries
  std::optional<std::uint64_t> returns;        ///< the annotation x-delivery-count
  std::optional<std::uint64_t> stream_offset;  ///< the annotation x-stream-offset
  bool returns_are_acquisitions{false};        ///< `returns` is named x-acquired-count instead
};

/// Scans the record's properties into `basic`, and returns the sections that its native section
/// gives. Without a result, `basic` says everything. Both may view `buffer`.
std::optional<StoredSections> sections_of_record(const broker::MessageView& message,
                                                 amqp::PropertiesScan& basic, std::string& buffer);

/// The encoded message is front(), body() and back() in this order. body() is a part of the record,
/// so it need not be copied. Keep one object for many messages: it then allocates nothing for a
/// message that was published with AMQP 1.0.
class OutgoingMessage {
 public:
  void build(const broker::MessageView& message, const DeliveryFacts& facts);

  /// Appends the whole message as the entry of a stream: with x-exchange and x-routing-key, and
  /// without the facts of a delivery.
  void append_as_stream_entry(const broker::MessageView& message, std::string& out);

  std::string_view front() const { return front_; }
  std::string_view body() const { return body_; }
  std::string_view back() const { return back_; }
  std::size_t size() const { return front_.size() + body_.size() + back_.size(); }

 private:
  void add_annotations(const broker::MessageView& message, const amqp::PropertiesScan& basic,
                       std::string_view published, const DeliveryFacts& facts);
  void add_data(std::string_view fronts);

  std::string front_, converted_;
  std::vector<std::string_view> keys_;  // of the annotations that have been written
  std::string_view body_, back_;
};

}  // namespace warren::amqp10

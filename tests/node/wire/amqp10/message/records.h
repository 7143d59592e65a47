#pragma once
// Makes records as a publish does, and encodes them as a delivery does.

#include <string>
#include <string_view>

#include "node/wire/amqp10/message/incoming.h"
#include "node/wire/amqp10/message/outgoing.h"

namespace warren::amqp10::test {

/// A message that was published to the exchange "ex".
class Record {
 public:
  Record(std::string_view props, std::string_view body, const broker::NativeSection* native,
         std::string_view key = "key")
      : block_(Block::make(64 + key.size() + props.size() + body.size() +
                           (native != nullptr ? broker::native_bytes(*native) : 0))) {
    broker::RecordHeader header{};
    header.body_size = static_cast<std::uint32_t>(body.size());
    header.expiration_ms = broker::kNoExpiration;
    if (amqp::PropertiesScan scan; amqp::scan_properties(props, scan))
      if (const auto ms = amqp::parse_expiration(scan.expiration)) header.expiration_ms = *ms;
    body.copy(broker::append_record(*block_, header, "ex", key, props), body.size());
    if (native != nullptr) broker::append_native(*block_, block_->data(), *native);
  }
  explicit Record(const IncomingMessage& in) : Record(in.props(), joined(in), in.native()) {}

  broker::MessageView view() const { return broker::MessageView(block_->data()); }

 private:
  static std::string joined(const IncomingMessage& in) {
    std::string body;
    for (const std::string_view piece : in.body()) body.append(piece);
    return body;
  }

  BlockRef block_;
};

inline std::string delivered(const Record& record, const DeliveryFacts& facts = {}) {
  OutgoingMessage out;
  out.build(record.view(), facts);
  return std::string(out.front()).append(out.body()).append(out.back());
}

}  // namespace warren::amqp10::test

#include "node/protocols/stream/access/entry_conversion.h"

#include <string>

#include "base/bytes.h"
#include "base/plumbing/crc32.h"
#include "node/message/properties.h"
#include "node/protocols/stream/access/legacy_entry.h"
#include "node/queues/stream/pack_messages.h"
#include "node/wire/amqp10/message/incoming.h"
#include "node/wire/amqp10/message/outgoing.h"

namespace warren::stream_protocol {

namespace {

/// RabbitMQ keeps the exchange and the routing key of a stream's message in annotations.
std::string_view annotated_name(const amqp10::IncomingMessage& message, std::string_view key,
                                std::string_view otherwise) {
  const auto name = message.sections().message_annotations.find(key).as_text();
  return name && name->size() <= broker::kMaxNameBytes ? *name : otherwise;
}

BlockRef record_with(const amqp10::IncomingMessage& message, std::string_view props,
                     const broker::NativeSection* native, std::string_view stream, Millis ms) {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(props, scan)) return nullptr;
  const std::string_view exchange = annotated_name(message, "x-exchange", "");
  const std::string_view key = annotated_name(message, "x-routing-key", stream);
  broker::RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(message.body_size());
  header.flags = static_cast<std::uint8_t>(broker::kPersistent |
                                           (scan.headers.empty() ? 0 : broker::kHasHeaders));
  header.timestamp_ms = static_cast<std::uint64_t>(ms);
  header.expiration_ms = broker::kNoExpiration;
  BlockRef block = Block::make(
      broker::record_bytes(exchange.size(), key.size(), props.size(), header.body_size) +
      (native != nullptr ? broker::native_bytes(*native) : 0));
  char* at = broker::append_record(*block, header, exchange, key, props);
  for (const std::string_view piece : message.body()) at += piece.copy(at, piece.size());
  if (native != nullptr) broker::append_native(*block, block->data(), *native);
  return block;
}

BlockRef record_of_entry(std::string_view entry, std::string_view stream, Millis ms) {
  thread_local amqp10::IncomingMessage message;
  if (!message.parse(entry, amqp10::Carrier::stream_entry)) return nullptr;
  BlockRef block = record_with(message, message.props(), message.native(), stream, ms);
  if (!block || !is_legacy_entry(message.sections())) return block;
  const std::string props =
      legacy_properties(message.sections(), broker::MessageView(block->data()));
  return record_with(message, props, nullptr, stream, ms);
}

}  // namespace

void install_entry_decoder() { broker::set_entry_decoder(record_of_entry); }

BlockRef pack_of_records(std::string_view records) {
  constexpr std::size_t kSizeBytes = sizeof(std::uint32_t);
  std::string data;
  data.reserve(records.size() * 2);
  amqp10::OutgoingMessage encoder;
  std::size_t count = 0;
  for (; !records.empty(); ++count) {
    if (!broker::MessageView::valid(records)) return nullptr;
    const broker::MessageView record(records.data());
    const std::size_t start = data.size();
    data.append(kSizeBytes, '\0');
    encoder.append_as_stream_entry(record, data);
    store_be(data.data() + start, static_cast<std::uint32_t>(data.size() - start - kSizeBytes));
    records.remove_prefix(record.record_size());
  }
  if (count == 0 || count > broker::kPackEntriesMax) return nullptr;
  const std::string_view entries = data;
  return broker::pack_of_simple_entries({&entries, 1}, static_cast<std::uint16_t>(count),
                                        crc32_of(entries), 0);
}

}  // namespace warren::stream_protocol

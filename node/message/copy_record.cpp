#include "node/message/copy_record.h"

#include <cstring>

#include "base/bound.h"

namespace warren::broker {

bool is_large_body(std::size_t bytes) {
  static constexpr Bound<std::size_t> kCopiedAtOnce{"body copied at once", 1 << 20, 4'096};
  return bytes > kCopiedAtOnce;
}

BlockRef copy_record(const MessageView& original, const RecordChanges& changes) {
  const std::string_view exchange = changes.exchange.value_or(original.exchange());
  const std::string_view key = changes.routing_key.value_or(original.routing_key());
  const std::string_view props = changes.props.value_or(original.props());
  const std::string_view body = changes.without_content ? std::string_view() : original.body();
  const bool native = original.has_native() && !changes.without_content;

  RecordHeader header = original.header();
  header.body_size = static_cast<std::uint32_t>(body.size());
  header.flags =
      static_cast<std::uint8_t>((header.flags | changes.set_flags) & ~changes.clear_flags);
  header.timestamp_ms = changes.timestamp_ms.value_or(header.timestamp_ms);
  header.expiration_ms = changes.expiration_ms.value_or(header.expiration_ms);

  const bool defers = changes.defers_large_body && is_large_body(body.size());
  BlockRef block =
      Block::make(record_bytes(exchange.size(), key.size(), props.size(), body.size()) +
                      (native ? native_bytes(original.native()) : 0) +
                      (changes.source ? sizeof(MessageSource) : 0),
                  defers ? kEntryFront : 0);
  char* at = append_record(*block, header, exchange, key, props);
  if (!body.empty() && !defers) std::memcpy(at, body.data(), body.size());
  if (native) append_native(*block, block->data(), original.native());
  if (changes.source) append_source(*block, block->data(), *changes.source);
  return block;
}

}  // namespace warren::broker

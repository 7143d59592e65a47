#include "node/queues/stream/pack_messages.h"

#include <array>
#include <utility>

#include "base/bytes.h"
#include "base/field_table.h"
#include "base/plumbing/gzip.h"
#include "node/message/properties.h"

namespace warren::broker {

namespace {

constexpr std::uint8_t kGzipBatch = 1;
constexpr std::uint32_t kInflatedBatchMax = 4 << 20;

EntryDecoder& installed_entry_decoder() {
  static EntryDecoder decoder = nullptr;
  return decoder;
}

/// Returns whether `packed` is gzip data of exactly the size of `plain`.
bool gunzip_batch(std::string_view packed, std::string& plain) {
  Inflater inflater;
  return inflater.read(packed, plain) == plain.size() && inflater.state() == Inflater::State::ended;
}

BlockRef record_with_body(std::string_view body, const FieldTable& headers, std::string_view stream,
                          Millis ms) {
  std::string props;
  ByteWriter out(props);
  out.u16(headers.empty() ? 0 : amqp::kFlagHeaders);
  if (!headers.empty()) out.str32(headers.encode());
  RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(body.size());
  header.flags = static_cast<std::uint8_t>(kPersistent | (headers.empty() ? 0 : kHasHeaders));
  header.timestamp_ms = static_cast<std::uint64_t>(ms);
  header.expiration_ms = kNoExpiration;
  BlockRef block = Block::make(record_bytes(0, stream.size(), props.size(), body.size()));
  body.copy(append_record(*block, header, "", stream, props), body.size());
  return block;
}

FieldTable headers_of_batch(const PackedEntry& entry) {
  constexpr std::array<const char*, 8> kNames{"none", "gzip",   "snappy", "lz4",
                                              "zstd", "user-1", "user-2", "user-3"};
  FieldTable headers;
  headers.set("x-stream-batch-compression", FieldValue(kNames.at(entry.compression)));
  headers.set("x-stream-batch-records", FieldValue(std::int64_t{entry.records}));
  return headers;
}

}  // namespace

void set_entry_decoder(EntryDecoder decoder) { installed_entry_decoder() = decoder; }

PackMessages::PackMessages(const EntryPack& pack, std::uint32_t skip, std::string_view stream,
                           Millis ms)
    : entries_(pack.data), skip_(skip), stream_(stream), ms_(ms) {}

PackMessages::Message PackMessages::take() {
  for (;;) {
    const auto entry = take_entry(batch_.empty() ? entries_ : batch_);
    if (!entry) return {};
    if (entry->records <= skip_) {
      skip_ -= entry->records;
    } else if (!entry->batch) {
      return {record_of(entry->content), 1};
    } else if (!open_batch(*entry)) {
      return {record_with_body(entry->content, headers_of_batch(*entry), stream_, ms_),
              entry->records - std::exchange(skip_, 0U)};
    }
  }
}

bool PackMessages::open_batch(const PackedEntry& entry) {
  std::string_view plain = entry.content;
  if (entry.compression != 0) {
    if (entry.compression != kGzipBatch || entry.plain_size > kInflatedBatchMax) return false;
    inflated_bytes_ += entry.plain_size;
    inflated_.resize(entry.plain_size);
    if (!gunzip_batch(entry.content, inflated_)) return false;
    plain = inflated_;
  }
  std::string_view rest = plain;
  for (std::uint32_t n = 0; n < entry.records; ++n)
    if (const auto inner = take_entry(rest); !inner || inner->batch) return false;
  if (!rest.empty()) return false;
  batch_ = plain;
  return true;
}

BlockRef PackMessages::record_of(std::string_view message) const {
  const EntryDecoder decode = installed_entry_decoder();
  if (BlockRef record = decode != nullptr ? decode(message, stream_, ms_) : nullptr) return record;
  return record_with_body(message, {}, stream_, ms_);
}

}  // namespace warren::broker

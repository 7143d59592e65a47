#pragma once
// Messages as they live in memory, in the log and on the wire between nodes: records packed in
// blocks. A block holds what one channel published in one loop turn; queues refer into it. The
// bytes of a block are the body of a log entry as they stand.

#include "base/assert.h"
#include "base/block.h"

#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace warren::broker {

static_assert(std::endian::native == std::endian::little, "records are stored little-endian");

inline constexpr std::uint64_t kNoExpiration = ~std::uint64_t{0};
/// Room that a block has in front of its messages, for the head of the log entry (Block::put_in_front).
inline constexpr std::uint16_t kEntryFront = 64;
/// The longest exchange name and the longest routing key that a record holds.
inline constexpr std::size_t kMaxNameBytes = 255;

enum MessageFlags : std::uint8_t {
  kPersistent = 1,   ///< delivery_mode 2
  kHasHeaders = 2,   ///< the headers property is present
  kDeadLettered = 4, ///< published by dead-lettering: its x-death is the broker's own
  kHasBcc = 8,       ///< the headers name BCC: taken out at delivery
  kRemembered = 16,  ///< no message, but the key of one that left the queue of an exchange
  kHasSource = 32,   ///< a MessageSource ends the record
  kAllCopies = 64,   ///< confirmed when every copy of the queue has it on disc
  /// A NativeSection follows the body.
  kHasNative = 128,
};

/// The protocol whose encoding a native section holds. The numbers are stored; 0 is not valid.
enum class NativeFormat : std::uint8_t { mqtt = 1, amqp10 = 2, stream_entries = 3 };

/// The parts of a message that a publisher of another protocol sent around the body, byte for byte.
/// Shape in a record: u32 size of `bytes`, u8 format, `bytes`.
struct NativeSection {
  static constexpr std::size_t kFront = 5;
  NativeFormat format;
  std::string_view bytes;
  bool operator==(const NativeSection&) const = default;
};
/// The room that the section takes in a record.
inline std::size_t native_bytes(const NativeSection& native) {
  return NativeSection::kFront + native.bytes.size();
}

/// Where a message waited before: in the queue of an exchange that held it back. A new leader of that
/// queue may send it again; the queues that it goes to know it by this (transfers.h).
struct MessageSource {
  std::uint64_t queue;         ///< its uid
  std::uint64_t position;      ///< in it
  std::uint64_t timestamp_ms;  ///< of its arrival there: a queue that lost its end gives positions again
  auto operator<=>(const MessageSource&) const = default;
};

/// Names the restore that has loaded a message, or the message that it stems from; 0 = none. A
/// record has it in the bytes above its time of arrival.
using RestoreMark = std::uint16_t;
inline constexpr std::size_t kArrivalBytes = 6;

/// Fixed front of a record; exchange, routing key, properties and body follow without gaps.
struct RecordHeader {
  std::uint32_t record_size;     ///< bytes, this header included
  std::uint32_t body_size;
  std::uint32_t props_size;      ///< property flags (2 bytes and more) and values, as on the wire
  std::uint8_t exchange_size;
  std::uint8_t routing_key_size;
  std::uint8_t priority;         ///< the property, 0 when absent
  std::uint8_t flags;            ///< MessageFlags
  std::uint64_t timestamp_ms;    ///< wall time of arrival, by the clock of the queue's node; and a RestoreMark
  std::uint64_t expiration_ms;   ///< the property, relative to arrival; kNoExpiration
};
static_assert(sizeof(RecordHeader) == 32);

/// Reads one record in place. Owner: whoever holds the block.
class MessageView {
 public:
  MessageView() = default;
  explicit MessageView(const char* record) : at_(record) {}

  const char* raw() const { return at_; }
  RecordHeader header() const {
    RecordHeader h;
    std::memcpy(&h, at_, sizeof h);
    return h;
  }
  std::size_t record_size() const { return u32(0); }
  std::size_t body_size() const { return u32(4); }
  std::size_t props_size() const { return u32(8); }
  std::uint8_t priority() const { return static_cast<std::uint8_t>(at_[14]); }
  std::uint8_t flags() const { return static_cast<std::uint8_t>(at_[15]); }
  bool persistent() const { return (flags() & kPersistent) != 0; }
  std::uint64_t timestamp_ms() const { return u64(16) & ((std::uint64_t{1} << 8 * kArrivalBytes) - 1); }
  RestoreMark restore_mark() const { return static_cast<RestoreMark>(u64(16) >> 8 * kArrivalBytes); }
  std::uint64_t expiration_ms() const { return u64(24); }
  std::string_view exchange() const {
    return {at_ + sizeof(RecordHeader), static_cast<std::uint8_t>(at_[12])};
  }
  std::string_view routing_key() const {
    const auto x = exchange();
    return {x.data() + x.size(), static_cast<std::uint8_t>(at_[13])};
  }
  std::string_view props() const {
    const auto k = routing_key();
    return {k.data() + k.size(), props_size()};
  }
  std::string_view body() const {
    const auto p = props();
    return {p.data() + p.size(), body_size()};
  }
  std::string_view record() const { return {at_, record_size()}; }
  bool has_native() const { return (flags() & kHasNative) != 0; }
  /// Requires: has_native().
  NativeSection native() const {
    const auto b = body();
    const auto off = static_cast<std::size_t>(b.data() + b.size() - at_);
    return {static_cast<NativeFormat>(at_[off + 4]), {at_ + off + NativeSection::kFront, u32(off)}};
  }
  /// The positions that the record takes in a stream. Only a pack of entries takes several.
  std::uint32_t positions() const {
    if (!has_native()) [[likely]] return 1;
    const NativeSection section = native();
    std::uint32_t count = 1;
    if (section.format == NativeFormat::stream_entries && section.bytes.size() >= sizeof count)
      std::memcpy(&count, section.bytes.data(), sizeof count);
    return count == 0 ? 1 : count;
  }
  /// Requires: kHasSource.
  MessageSource source() const {
    MessageSource s;
    std::memcpy(&s, at_ + record_size() - sizeof s, sizeof s);
    return s;
  }
  explicit operator bool() const { return at_ != nullptr; }

  /// True when `bytes` begins with a whole, self-consistent record: for bytes from disc or peers.
  static bool valid(std::string_view bytes) {
    if (bytes.size() < sizeof(RecordHeader)) return false;
    RecordHeader h;
    std::memcpy(&h, bytes.data(), sizeof h);
    const std::uint64_t need = sizeof h + std::uint64_t{h.exchange_size} + h.routing_key_size +
                               std::uint64_t{h.props_size} + h.body_size +
                               ((h.flags & kHasSource) != 0 ? sizeof(MessageSource) : 0);
    if (h.record_size > bytes.size() || h.props_size < 2) return false;
    if ((h.flags & kHasNative) == 0) [[likely]] return h.record_size == need;
    if (h.record_size < need + NativeSection::kFront) return false;
    // A format of a later release is no damage: its record is stored and passed on as it is.
    const NativeSection native = MessageView(bytes.data()).native();
    return native.format != NativeFormat{} && h.record_size == need + native_bytes(native);
  }

 private:
  std::uint32_t u32(std::size_t off) const {
    std::uint32_t v;
    std::memcpy(&v, at_ + off, sizeof v);
    return v;
  }
  std::uint64_t u64(std::size_t off) const {
    std::uint64_t v;
    std::memcpy(&v, at_ + off, sizeof v);
    return v;
  }

  const char* at_{nullptr};
};

/// Writes header, exchange, routing key and properties of a record and leaves room for the body, or
/// for its first `body_room` bytes.
/// Requires: the block has room for record_bytes(...) with that much body; the caller has refused
/// an exchange or key above kMaxNameBytes. Returns the body's place.
inline std::size_t record_bytes(std::size_t exchange, std::size_t key, std::size_t props,
                                std::size_t body) {
  return sizeof(RecordHeader) + exchange + key + props + body;
}
inline char* append_record(Block& block, RecordHeader h, std::string_view exchange,
                           std::string_view key, std::string_view props,
                           std::size_t body_room) {
  WARREN_ASSERT(exchange.size() <= kMaxNameBytes && key.size() <= kMaxNameBytes);
  h.exchange_size = static_cast<std::uint8_t>(exchange.size());
  h.routing_key_size = static_cast<std::uint8_t>(key.size());
  h.props_size = static_cast<std::uint32_t>(props.size());
  h.record_size = static_cast<std::uint32_t>(
      record_bytes(exchange.size(), key.size(), props.size(), h.body_size));
  h.flags &= static_cast<std::uint8_t>(~(kHasSource | kHasNative));  // set with their sections
  char* at = block.append(record_bytes(exchange.size(), key.size(), props.size(), body_room));
  // One wide copy would have to wait for the narrow stores that have just filled `h`.
  const auto put = [&at](auto... fields) {
    ((std::memcpy(at, &fields, sizeof fields), at += sizeof fields), ...);
    static_assert((sizeof fields + ...) == sizeof(RecordHeader));
  };
  put(h.record_size, h.body_size, h.props_size, h.exchange_size, h.routing_key_size, h.priority, h.flags,
      h.timestamp_ms, h.expiration_ms);
  std::memcpy(at, exchange.data(), exchange.size());
  at += exchange.size();
  std::memcpy(at, key.data(), key.size());
  at += key.size();
  std::memcpy(at, props.data(), props.size());
  return at + props.size();
}
inline char* append_record(Block& block, const RecordHeader& h, std::string_view exchange,
                           std::string_view key, std::string_view props) {
  return append_record(block, h, exchange, key, props, h.body_size);
}
/// The record that begins at `record` arrives at this time.
inline void set_arrival(char* record, std::uint64_t wall_ms) {
  std::memcpy(record + offsetof(RecordHeader, timestamp_ms), &wall_ms, kArrivalBytes);
}
inline void set_restore_mark(char* record, RestoreMark mark) {
  std::memcpy(record + offsetof(RecordHeader, timestamp_ms) + kArrivalBytes, &mark, sizeof mark);
}
/// Adds the native section to the last record of the block, which begins at `record`.
/// Requires: the record has room for its whole body and no section yet; the block has room for
/// native_bytes().
inline void append_native(Block& block, char* record, const NativeSection& native) {
  RecordHeader h = MessageView(record).header();
  WARREN_ASSERT((h.flags & (kHasNative | kHasSource)) == 0 && native.format != NativeFormat{});
  WARREN_ASSERT(native_bytes(native) <= UINT32_MAX - h.record_size);
  char* at = block.append(native_bytes(native));
  WARREN_ASSERT(at == record + h.record_size);
  const auto size = static_cast<std::uint32_t>(native.bytes.size());
  std::memcpy(at, &size, sizeof size);
  at[sizeof size] = static_cast<char>(native.format);
  native.bytes.copy(at + NativeSection::kFront, size);
  h.record_size += static_cast<std::uint32_t>(native_bytes(native));
  h.flags |= kHasNative;
  std::memcpy(record, &h, sizeof h);
}
/// Completes the last record of the block, which begins at `record` and has everything else.
/// Requires: the block has room for it.
inline void append_source(Block& block, char* record, const MessageSource& source) {
  std::memcpy(block.append(sizeof source), &source, sizeof source);
  RecordHeader h = MessageView(record).header();
  h.record_size += static_cast<std::uint32_t>(sizeof source);
  h.flags |= kHasSource;
  std::memcpy(record, &h, sizeof h);
}

}  // namespace warren::broker

#include "node/wire/amqp10/types/writer.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/assert.h"
#include "base/text.h"

namespace warren::amqp10 {

namespace {

/// The room for the constructor, the size and the count of an open list, map or array.
constexpr std::size_t kLongFront = 9;
/// Turns the format code with a size of one byte into that with a size of four.
constexpr std::uint8_t kLongForm = 0x10;

void store_big_endian(char* at, std::uint64_t bits, int width) {
  for (int i = width - 1; i >= 0; --i, bits >>= 8) at[i] = static_cast<char>(bits);
}

void append_big_endian(std::string& out, std::uint64_t bits, int width) {
  char bytes[8];
  store_big_endian(bytes, bits, width);
  out.append(bytes, static_cast<std::size_t>(width));
}

void append_sized_front(std::string& out, std::uint8_t short_code, std::size_t size) {
  const bool is_short = size <= UINT8_MAX;
  out.push_back(static_cast<char>(is_short ? short_code : short_code | kLongForm));
  append_big_endian(out, size, is_short ? 1 : 4);
}

/// A strict decoder fails on a string or symbol that is not UTF-8, and AMQP 0-9-1 allows any bytes
/// in a name or routing key. Each such byte becomes '?', which keeps the size of the text.
void mend_last_text(std::string& out, std::size_t size) {
  for (std::size_t at = out.size() - size; at < out.size();) {
    const std::size_t length =
        (out[at] & 0x80) == 0 ? 1 : utf8_length(std::string_view(out).substr(at));
    if (length == 0) out[at] = '?';
    at += std::max<std::size_t>(length, 1);
  }
}

bool fits_one_byte(std::int64_t value) { return value >= INT8_MIN && value <= INT8_MAX; }

}  // namespace

Writer& Writer::described(std::uint64_t code) {
  const bool is_short = code <= UINT8_MAX;
  out_.append(is_short ? "\x00\x53" : "\x00\x80", 2);
  append_big_endian(out_, code, is_short ? 1 : 8);
  return *this;
}

Writer& Writer::described(std::string_view symbol) {
  out_.push_back('\0');
  append_sized_front(out_, 0xa3, symbol.size());
  out_.append(symbol);
  return *this;
}

Writer& Writer::null() {
  out_.push_back('\x40');
  ++count_;
  return *this;
}

Writer& Writer::boolean(bool value) { return fixed(value ? 0x41 : 0x42, 0, 0); }
Writer& Writer::ubyte(std::uint8_t value) { return fixed(0x50, value, 1); }
Writer& Writer::ushort(std::uint16_t value) { return fixed(0x60, value, 2); }

Writer& Writer::uint(std::uint32_t value) {
  if (value == 0) return fixed(0x43, 0, 0);
  return value <= UINT8_MAX ? fixed(0x52, value, 1) : fixed(0x70, value, 4);
}

Writer& Writer::ulong(std::uint64_t value) {
  if (value == 0) return fixed(0x44, 0, 0);
  return value <= UINT8_MAX ? fixed(0x53, value, 1) : fixed(0x80, value, 8);
}

Writer& Writer::byte(std::int8_t value) { return fixed(0x51, static_cast<std::uint8_t>(value), 1); }

Writer& Writer::short_(std::int16_t value) {
  return fixed(0x61, static_cast<std::uint16_t>(value), 2);
}

Writer& Writer::int_(std::int32_t value) {
  const auto bits = static_cast<std::uint32_t>(value);
  return fits_one_byte(value) ? fixed(0x54, bits, 1) : fixed(0x71, bits, 4);
}

Writer& Writer::long_(std::int64_t value) {
  const auto bits = static_cast<std::uint64_t>(value);
  return fits_one_byte(value) ? fixed(0x55, bits, 1) : fixed(0x81, bits, 8);
}

Writer& Writer::float_(float value) { return fixed(0x72, std::bit_cast<std::uint32_t>(value), 4); }

Writer& Writer::double_(double value) {
  return fixed(0x82, std::bit_cast<std::uint64_t>(value), 8);
}

Writer& Writer::timestamp(std::int64_t ms) {
  return fixed(0x83, static_cast<std::uint64_t>(ms), 8);
}

Writer& Writer::uuid(std::string_view bytes) {
  WARREN_ASSERT(bytes.size() == 16);
  out_.push_back('\x98');
  return encoded(bytes);
}

Writer& Writer::binary(std::string_view bytes) { return variable(0xa0, bytes); }
Writer& Writer::string(std::string_view text) { return variable(0xa1, text); }
Writer& Writer::symbol(std::string_view text) { return variable(0xa3, text); }

Writer& Writer::binary_front(std::size_t size) {
  append_sized_front(out_, 0xa0, size);
  return wrote();
}

Writer& Writer::symbol_array(std::span<const std::string_view> symbols) {
  return text_array(0xa3, symbols);
}

Writer& Writer::string_array(std::span<const std::string_view> texts) {
  return text_array(0xa1, texts);
}

Writer& Writer::value(const Value& value) {
  if (value.is_null() && !value.is_described()) return null();
  if (value.in_array()) {
    if (value.is_described()) out_.append(1, '\0').append(value.descriptor_);
    out_.push_back(static_cast<char>(value.format_code()));
  }
  return encoded(value.encoded());
}

Writer& Writer::encoded(std::string_view bytes, std::uint32_t count) {
  if (count == 0) return *this;
  out_.append(bytes);
  return wrote(count);
}

Writer& Writer::end_list(const Open& open) {
  if (count_ != 0) return end(open, 0xc0);
  out_.resize(open.at);
  out_.push_back('\x45');
  return leave(open);
}

Writer& Writer::end_fields(const Open& open) {
  out_.resize(filled_end_);
  count_ = filled_count_;
  return end_list(open);
}

Writer::Open Writer::begin_map_array() {
  const Open open = begin();
  out_.push_back('\xd1');
  in_array_ = true;
  return open;
}

Writer& Writer::end_map(const Open& open) {
  if (!open.in_array) return end(open, 0xc1);
  store_big_endian(&out_[open.at + 1], out_.size() - open.at - 5, 4);
  store_big_endian(&out_[open.at + 5], count_, 4);
  out_.erase(open.at, 1);  // the array holds the constructor
  return leave(open);
}

Writer& Writer::end_map_array(const Open& open) { return end(open, 0xe0); }

Writer::Open Writer::begin() {
  const Open open{out_.size(), count_, std::exchange(in_array_, false)};
  out_.append(kLongFront, '\0');
  count_ = filled_count_ = 0;
  filled_end_ = out_.size();
  return open;
}

Writer& Writer::end(const Open& open, std::uint8_t short_code) {
  const std::size_t size = out_.size() - open.at - kLongFront;
  const int width = size < UINT8_MAX && count_ <= UINT8_MAX ? 1 : 4;
  char* const at = &out_[open.at];
  at[0] = static_cast<char>(width == 1 ? short_code : short_code | kLongForm);
  store_big_endian(at + 1, size + static_cast<std::size_t>(width), width);
  store_big_endian(at + 1 + width, count_, width);
  if (width == 1) out_.erase(open.at + 3, kLongFront - 3);
  return leave(open);
}

Writer& Writer::leave(const Open& open) {
  count_ = open.outer_count;
  in_array_ = open.in_array;
  return wrote();
}

Writer& Writer::fixed(std::uint8_t code, std::uint64_t bits, int width) {
  out_.push_back(static_cast<char>(code));
  if (width != 0) append_big_endian(out_, bits, width);
  return wrote();
}

Writer& Writer::variable(std::uint8_t short_code, std::string_view bytes) {
  append_sized_front(out_, short_code, bytes.size());
  encoded(bytes);
  if (short_code != 0xa0) mend_last_text(out_, bytes.size());
  return *this;
}

Writer& Writer::text_array(std::uint8_t short_code, std::span<const std::string_view> texts) {
  const bool is_short =
      std::ranges::all_of(texts, [](std::string_view text) { return text.size() <= UINT8_MAX; });
  const Open open = begin();
  out_.push_back(static_cast<char>(is_short ? short_code : short_code | kLongForm));
  for (const std::string_view text : texts) {
    append_big_endian(out_, text.size(), is_short ? 1 : 4);
    encoded(text);
    mend_last_text(out_, text.size());
  }
  return end(open, 0xe0);
}

}  // namespace warren::amqp10

#include "node/wire/amqp10/types/value.h"

#include <array>
#include <bit>
#include <utility>

namespace warren::amqp10 {

namespace {

constexpr std::uint8_t kDescribedCode = 0x00, kSmallUlongCode = 0x53;

/// Maps a format code to its type. Unassigned codes have Type::described.
constexpr std::array<Type, 256> kTypeOfCode = [] {
  std::array<Type, 256> types{};
  types.fill(Type::described);
  types[0x40] = Type::null;
  types[0x41] = types[0x42] = types[0x56] = Type::boolean;
  types[0x50] = Type::ubyte;
  types[0x60] = Type::ushort;
  types[0x43] = types[0x52] = types[0x70] = Type::uint;
  types[0x44] = types[0x53] = types[0x80] = Type::ulong;
  types[0x51] = Type::byte;
  types[0x61] = Type::short_;
  types[0x54] = types[0x71] = Type::int_;
  types[0x55] = types[0x81] = Type::long_;
  types[0x72] = Type::float_;
  types[0x82] = Type::double_;
  types[0x74] = Type::decimal32;
  types[0x84] = Type::decimal64;
  types[0x94] = Type::decimal128;
  types[0x73] = Type::character;
  types[0x83] = Type::timestamp;
  types[0x98] = Type::uuid;
  types[0xa0] = types[0xb0] = Type::binary;
  types[0xa1] = types[0xb1] = Type::string;
  types[0xa3] = types[0xb3] = Type::symbol;
  types[0x45] = types[0xc0] = types[0xd0] = Type::list;
  types[0xc1] = types[0xd1] = Type::map;
  types[0xe0] = types[0xf0] = Type::array;
  return types;
}();

constexpr std::pair<std::string_view, std::uint64_t> kStandardDescriptors[] = {
    {"amqp:open:list", 0x10},
    {"amqp:begin:list", 0x11},
    {"amqp:attach:list", 0x12},
    {"amqp:flow:list", 0x13},
    {"amqp:transfer:list", 0x14},
    {"amqp:disposition:list", 0x15},
    {"amqp:detach:list", 0x16},
    {"amqp:end:list", 0x17},
    {"amqp:close:list", 0x18},
    {"amqp:error:list", 0x1d},
    {"amqp:received:list", 0x23},
    {"amqp:accepted:list", 0x24},
    {"amqp:rejected:list", 0x25},
    {"amqp:released:list", 0x26},
    {"amqp:modified:list", 0x27},
    {"amqp:source:list", 0x28},
    {"amqp:target:list", 0x29},
    {"amqp:delete-on-close:list", 0x2b},
    {"amqp:delete-on-no-links:list", 0x2c},
    {"amqp:delete-on-no-messages:list", 0x2d},
    {"amqp:delete-on-no-links-or-messages:list", 0x2e},
    {"amqp:coordinator:list", 0x30},
    {"amqp:declare:list", 0x31},
    {"amqp:discharge:list", 0x32},
    {"amqp:declared:list", 0x33},
    {"amqp:transactional-state:list", 0x34},
    {"amqp:sasl-mechanisms:list", 0x40},
    {"amqp:sasl-init:list", 0x41},
    {"amqp:sasl-challenge:list", 0x42},
    {"amqp:sasl-response:list", 0x43},
    {"amqp:sasl-outcome:list", 0x44},
    {"amqp:header:list", 0x70},
    {"amqp:delivery-annotations:map", 0x71},
    {"amqp:message-annotations:map", 0x72},
    {"amqp:properties:list", 0x73},
    {"amqp:application-properties:map", 0x74},
    {"amqp:data:binary", 0x75},
    {"amqp:amqp-sequence:list", 0x76},
    {"amqp:amqp-value:*", 0x77},
    {"amqp:footer:map", 0x78},
    {"amqp:sql-filter", 0x120},
    {"amqp:properties-filter", 0x173},
    {"amqp:application-properties-filter", 0x174},
};

std::uint64_t big_endian_number(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

/// The width of the size, and of the count, of a value whose length varies.
std::size_t size_width(std::uint8_t code) { return (code & 0x10) != 0 ? 4 : 1; }

}  // namespace

Value Value::descriptor() const { return Reader(descriptor_).next(); }

std::optional<std::uint64_t> Value::descriptor_code() const {
  if (descriptor_.size() == 2 && descriptor_[0] == kSmallUlongCode) [[likely]]
    return static_cast<std::uint8_t>(descriptor_[1]);
  const Value name = descriptor();
  if (name.type() == Type::ulong) return name.as_unsigned();
  if (name.type() == Type::symbol)
    for (const auto& [symbol, code] : kStandardDescriptors)
      if (symbol == name.payload()) return code;
  return std::nullopt;
}

std::optional<bool> Value::as_bool() const {
  if (type_ != Type::boolean) return std::nullopt;
  return payload_.empty() ? code_ == 0x41 : payload_[0] != 0;
}

std::optional<std::uint64_t> Value::as_unsigned() const {
  if (type_ < Type::ubyte || type_ > Type::ulong) return std::nullopt;
  return big_endian_number(payload_);
}

std::optional<std::int64_t> Value::as_integer() const {
  if (type_ < Type::ubyte || type_ > Type::long_) return std::nullopt;
  const std::uint64_t bits = big_endian_number(payload_);
  if (type_ <= Type::ulong) {
    if (bits > INT64_MAX) return std::nullopt;
    return static_cast<std::int64_t>(bits);
  }
  const std::size_t unused = 64 - 8 * payload_.size();
  return static_cast<std::int64_t>(bits << unused) >> unused;
}

std::optional<double> Value::as_double() const {
  if (type_ == Type::double_) return std::bit_cast<double>(big_endian_number(payload_));
  if (type_ != Type::float_) return std::nullopt;
  return std::bit_cast<float>(static_cast<std::uint32_t>(big_endian_number(payload_)));
}

std::optional<std::int64_t> Value::as_timestamp() const {
  if (type_ != Type::timestamp) return std::nullopt;
  return static_cast<std::int64_t>(big_endian_number(payload_));
}

Reader Value::items() const {
  Reader items;
  if (type_ < Type::list || type_ > Type::array || code_ == 0x45) return items;
  const std::size_t width = size_width(code_);
  if (payload_.size() < width) {
    items.fail();
    return items;
  }
  items.left_ = big_endian_number(payload_.substr(0, width));
  items.rest_ = payload_.substr(width);
  // Some encoders leave out the constructor of an empty array.
  if (type_ == Type::array && (items.left_ != 0 || !items.rest_.empty())) {
    Value element;
    if (items.take_constructor(element) && element.code_ != kDescribedCode) {
      items.element_code_ = element.code_;
      items.element_descriptor_ = element.descriptor_;
    } else {
      items.fail();
    }
  }
  // Elements without a width, such as null, cost no bytes, so a few bytes could announce billions.
  constexpr std::size_t kElementsWithoutBytes = 255;
  if (items.left_ > items.rest_.size() + (type_ == Type::array ? kElementsWithoutBytes : 0) ||
      (type_ == Type::map && items.left_ % 2 != 0))
    items.fail();
  return items;
}

Value Value::find(std::string_view key) const {
  if (type_ != Type::map) return {};
  for (Reader entries = items(); !entries.at_end();) {
    const bool found = entries.next().as_text() == key;
    const Value value = entries.next();
    if (found) return value;
  }
  return {};
}

bool Value::contains_text(std::string_view text) const {
  if (type_ != Type::list && type_ != Type::array) return as_text() == text;
  for (Reader elements = items(); !elements.at_end();)
    if (elements.next().as_text() == text) return true;
  return false;
}

bool Value::well_formed(int depth, std::size_t& values) const {
  if (type_ < Type::list) return true;
  if (depth == 0) return false;
  Reader inner = type_ == Type::described ? Reader(payload_) : items();
  while (!inner.at_end())
    if (values-- == 0 || !inner.next().well_formed(depth - 1, values)) return false;
  return !inner.failed() && inner.rest().empty();
}

/// Every path returns the same variable, so the value is built in the caller's place.
Value Reader::next() {
  Value value;
  if (at_end()) return value;
  const char* const begin = rest_.data();
  bool valid = true;
  if (element_code_ != 0) {
    value.code_ = element_code_;
    value.descriptor_ = element_descriptor_;
    value.in_array_ = true;
  } else {
    valid = take_constructor(value);
  }
  value.type_ = kTypeOfCode[value.code_];
  if (valid && value.code_ == kDescribedCode) [[unlikely]] {
    const char* const inner = rest_.data() - 1;
    valid = skip_values(2);
    value.payload_ = {inner, static_cast<std::size_t>(rest_.data() - inner)};
  } else {
    valid = valid && take_payload(value);
  }
  value.encoded_ = {begin, static_cast<std::size_t>(rest_.data() - begin)};
  if (left_ != kUncounted) --left_;
  if (!valid) [[unlikely]]
    value = fail();
  return value;
}

/// Leaves kDescribedCode in `value` if a second descriptor follows the first.
inline bool Reader::take_constructor(Value& value) {
  if (!rest_.empty() && rest_[0] == kDescribedCode && !take_descriptor(value)) return false;
  if (rest_.empty()) return false;
  value.code_ = static_cast<std::uint8_t>(rest_[0]);
  rest_.remove_prefix(1);
  return value.code_ == kDescribedCode || kTypeOfCode[value.code_] != Type::described;
}

inline bool Reader::take_descriptor(Value& value) {
  rest_.remove_prefix(1);
  const char* const begin = rest_.data();
  if (rest_.size() >= 2 && rest_[0] == kSmallUlongCode) [[likely]]
    rest_.remove_prefix(2);
  else if (!skip_values(1))
    return false;
  value.descriptor_ = {begin, static_cast<std::size_t>(rest_.data() - begin)};
  return true;
}

/// A described value counts as two values, its descriptor and its content. This needs no recursion.
bool Reader::skip_values(std::size_t values) {
  for (int descriptors = 0; values != 0;) {
    if (rest_.empty()) return false;
    Value value;
    value.code_ = static_cast<std::uint8_t>(rest_[0]);
    rest_.remove_prefix(1);
    if (value.code_ == kDescribedCode) {
      if (++descriptors > kNestingMax) return false;
      ++values;
    } else {
      if (kTypeOfCode[value.code_] == Type::described || !take_payload(value)) return false;
      --values;
    }
  }
  return true;
}

/// The upper half of a format code gives the width of the value, or that of its size.
inline bool Reader::take_payload(Value& value) {
  const int category = value.code_ >> 4;
  std::size_t size = 0;
  if (category >= 0xa) {
    const std::size_t width = size_width(value.code_);
    if (rest_.size() < width) return false;
    size = width == 1 ? static_cast<std::uint8_t>(rest_[0]) : big_endian_number({rest_.data(), 4});
    rest_.remove_prefix(width);
  } else if (category > 4) {
    size = std::size_t{1} << (category - 5);
  }
  if (rest_.size() < size) return false;
  value.payload_ = {rest_.data(), size};
  rest_.remove_prefix(size);
  return true;
}

Value Reader::fail() {
  failed_ = true;
  left_ = 0;
  return {};
}

}  // namespace warren::amqp10

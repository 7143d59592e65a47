#pragma once
// Writes values of the AMQP 1.0 type system, each in its shortest encoding. Pure.
// Source: OASIS AMQP 1.0, part 1.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "node/wire/amqp10/types/value.h"

namespace warren::amqp10 {

/// Appends to a string, and counts the elements of the open list, map or array by itself:
///
///     Writer w(out);
///     const auto open = w.described(0x10).begin_list();
///     w.string("container").null().uint(131072);
///     w.end_fields(open);
class Writer {
 public:
  /// An open list, map or array. The innermost one must be ended first.
  struct Open {
    std::size_t at;
    std::uint32_t outer_count;
    bool in_array;
  };

  explicit Writer(std::string& out) : out_(out) {}

  /// Writes a descriptor. The next value is the described one.
  Writer& described(std::uint64_t code);
  Writer& described(std::string_view symbol);

  Writer& null();
  Writer& boolean(bool value);
  Writer& ubyte(std::uint8_t value);
  Writer& ushort(std::uint16_t value);
  Writer& uint(std::uint32_t value);
  Writer& ulong(std::uint64_t value);
  Writer& byte(std::int8_t value);
  Writer& short_(std::int16_t value);
  Writer& int_(std::int32_t value);
  Writer& long_(std::int64_t value);
  Writer& float_(float value);
  Writer& double_(double value);
  Writer& timestamp(std::int64_t ms);
  /// Requires: 16 bytes.
  Writer& uuid(std::string_view bytes);
  Writer& binary(std::string_view bytes);
  Writer& string(std::string_view text);
  Writer& symbol(std::string_view text);
  /// Writes the constructor and size of a binary whose bytes the caller sends separately.
  Writer& binary_front(std::size_t size);
  Writer& symbol_array(std::span<const std::string_view> symbols);
  Writer& string_array(std::span<const std::string_view> texts);
  /// Copies a value that was read. An absent value is written as null.
  Writer& value(const Value& value);
  /// Copies `count` values that are already encoded.
  Writer& encoded(std::string_view bytes, std::uint32_t count = 1);

  /// For a map, write keys and values in turn.
  Open begin_list() { return begin(); }
  Open begin_map() { return begin(); }
  Writer& end_list(const Open& open);
  /// Ends the list of a composite type, and leaves out its trailing nulls.
  Writer& end_fields(const Open& open);
  Writer& end_map(const Open& open);
  /// Each element of this array is written with begin_map() and end_map().
  Open begin_map_array();
  Writer& end_map_array(const Open& open);

 private:
  Open begin();
  Writer& end(const Open& open, std::uint8_t short_code);
  Writer& leave(const Open& open);
  Writer& fixed(std::uint8_t code, std::uint64_t bits, int width);
  Writer& variable(std::uint8_t short_code, std::string_view bytes);
  Writer& text_array(std::uint8_t short_code, std::span<const std::string_view> texts);
  Writer& wrote(std::uint32_t values = 1) {
    filled_count_ = count_ += values;
    filled_end_ = out_.size();
    return *this;
  }

  std::string& out_;
  std::uint32_t count_{0};
  // The count and the end of the open list without its trailing nulls.
  std::uint32_t filled_count_{0};
  std::size_t filled_end_{0};
  bool in_array_{false};
};

}  // namespace warren::amqp10

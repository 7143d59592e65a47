#pragma once
// Writes and reads varints (unsigned LEB128): seven bits in each byte, the lowest first.

#include <cstdint>
#include <iterator>
#include <string>

#include "base/bytes.h"

namespace warren {

/// Writes at most ten bytes, and returns the place behind them.
template <std::output_iterator<char> Iterator>
[[gnu::always_inline]] inline Iterator store_varint(Iterator at, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) *at++ = static_cast<char>(value | 0x80);
  *at++ = static_cast<char>(value);
  return at;
}

inline void put_varint(std::string& out, std::uint64_t value) {
  store_varint(std::back_inserter(out), value);
}

/// Past the end, or with more than 64 bits, `in` turns !ok() and 0 is given.
inline std::uint64_t take_varint(ByteReader& in) {
  std::uint64_t v = 0;
  for (unsigned shift = 0; shift < 64; shift += 7) {
    const std::uint8_t b = in.u8();
    if (!in.ok()) return 0;
    if (shift == 63 && b > 1) break;
    v |= std::uint64_t{b & 0x7fu} << shift;
    if ((b & 0x80) == 0) return v;
  }
  in.fail();
  return 0;
}

}  // namespace warren

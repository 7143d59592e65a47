#pragma once
// Writes varints (unsigned LEB128): seven bits in each byte, the lowest first. Each format has its
// own reader, because their limits and errors differ.

#include <cstdint>
#include <iterator>
#include <string>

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

}  // namespace warren

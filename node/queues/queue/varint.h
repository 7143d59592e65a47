#pragma once
// Reads LEB128 numbers, as the queue's records hold them.

#include "base/bytes.h"
#include "base/varint.h"

#include <cstdint>
#include <string>

namespace warren::broker {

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

}  // namespace warren::broker

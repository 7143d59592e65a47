#pragma once
// The effects of a thread's input budget that the owners of connections need to know. Pure.

#include <cstddef>

#include "base/stream_codec.h"

namespace warren::net {

/// While the budget is used up, a thread divides the size of its reads by this number.
inline constexpr std::size_t kReducedReadDivisor = 4;

/// Returns how many reads of `size` bytes make up a full one, or 0 if `size` is too small to have
/// filled even a reduced buffer. TLS and frames take a part of each read.
constexpr std::size_t reads_per_full_read(std::size_t size, std::size_t read_size) {
  if (size == 0 || size < read_size / kReducedReadDivisor * 3 / 4) return 0;
  return size >= read_size ? 1 : read_size / size;
}

/// A connection with such a codec is read at its full size even while the budget is used up. This
/// suits only connections whose number is small, such as those of other nodes.
class BudgetExemptCodec : public StreamCodec {};

}  // namespace warren::net

#pragma once
// Combines values of crc32c() without reading their bytes again. Pure.

#include <cstdint>

namespace warren {

/// The CRC of two byte strings in a row, from the CRC of each and the size of the second.
std::uint32_t combine_crc32c(std::uint32_t first, std::uint32_t second, std::uint64_t second_size);

}  // namespace warren

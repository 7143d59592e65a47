#pragma once
// The CRC-32 of zlib, which a chunk of the stream protocol carries. Files use `base/crc32c.h`.

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace warren {

std::uint32_t crc32_of(std::string_view bytes);
/// The checksum of two runs of bytes back to back, from the checksums of both.
std::uint32_t crc32_of_both(std::uint32_t first, std::uint32_t second, std::size_t second_bytes);

}  // namespace warren

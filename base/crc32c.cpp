#include "base/crc32c.h"

#include <array>
#include <boost/crc.hpp>
#include <cstddef>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#define WARREN_CRC_TARGET "sse4.2"
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <sys/auxv.h>
#define WARREN_CRC_TARGET "+crc"
#endif

namespace warren {
namespace {

#if defined(WARREN_CRC_TARGET)

bool has_instruction() {
#if defined(__x86_64__)
  return __builtin_cpu_supports("sse4.2");
#else
  return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
#endif
}

__attribute__((target(WARREN_CRC_TARGET))) inline std::uint64_t add_word(std::uint64_t crc,
                                                                         std::uint64_t word) {
#if defined(__x86_64__)
  return _mm_crc32_u64(crc, word);
#else
  return __crc32cd(static_cast<std::uint32_t>(crc), word);
#endif
}

__attribute__((target(WARREN_CRC_TARGET))) inline std::uint32_t add_bytes(std::uint32_t crc,
                                                                          std::string_view bytes) {
#if defined(__x86_64__)
  for (const char byte : bytes) crc = _mm_crc32_u8(crc, static_cast<std::uint8_t>(byte));
#else
  for (const char byte : bytes) crc = __crc32cb(crc, static_cast<std::uint8_t>(byte));
#endif
  return crc;
}

/// A linear map over the 32 bits of a CRC: what `kLane` zero bytes do to it, one table per byte.
/// The instruction has a latency of three and a rate of one, so three independent lanes are run
/// and then joined with this map.
constexpr std::size_t kLane = 1024;

struct ZeroLane {
  std::array<std::array<std::uint32_t, 256>, 4> table{};

  ZeroLane() {
    const std::array<char, kLane> zeros{};
    for (int byte = 0; byte < 4; ++byte) {
      for (std::uint32_t value = 0; value < 256; ++value) {
        table[static_cast<std::size_t>(byte)][value] =
            add_bytes(value << (8 * byte), {zeros.data(), zeros.size()});
      }
    }
  }
  std::uint32_t operator()(std::uint32_t crc) const {
    return table[0][crc & 0xFF] ^ table[1][(crc >> 8) & 0xFF] ^ table[2][(crc >> 16) & 0xFF] ^
           table[3][crc >> 24];
  }
};

std::uint64_t word_at(const char* at) {
  std::uint64_t word;
  std::memcpy(&word, at, sizeof word);
  return word;
}

constexpr std::size_t kCacheLine = 64;

/// The processor does not predict three lanes within one page, so bytes that are not in its cache
/// would take twice as long. A prefetch never faults, so the address may lie beyond the input.
__attribute__((always_inline)) inline void prefetch_next_round(const char* round, std::size_t offset) {
  const std::uintptr_t first = reinterpret_cast<std::uintptr_t>(round) + 3 * kLane + offset;
#pragma GCC unroll 3
  for (std::size_t line = 0; line < 3; ++line) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): a pointer beyond the input would be undefined.
    __builtin_prefetch(reinterpret_cast<const void*>(first + line * kCacheLine), 0, 2);
  }
}

__attribute__((target(WARREN_CRC_TARGET))) std::uint32_t by_instruction(std::uint32_t crc,
                                                                        std::string_view bytes) {
  static const ZeroLane kShift;
  std::uint64_t wide = crc;
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  for (; left >= 3 * kLane; at += 3 * kLane, left -= 3 * kLane) {
    std::uint64_t second = 0;
    std::uint64_t third = 0;
    for (std::size_t line = 0; line < kLane; line += kCacheLine) {
      prefetch_next_round(at, 3 * line);
#pragma GCC unroll 8
      for (std::size_t word = 0; word < kCacheLine; word += 8) {
        wide = add_word(wide, word_at(at + line + word));
        second = add_word(second, word_at(at + kLane + line + word));
        third = add_word(third, word_at(at + 2 * kLane + line + word));
      }
    }
    wide = kShift(kShift(static_cast<std::uint32_t>(wide)) ^ static_cast<std::uint32_t>(second)) ^
           static_cast<std::uint32_t>(third);
  }
  for (; left >= 8; at += 8, left -= 8) wide = add_word(wide, word_at(at));
  return add_bytes(static_cast<std::uint32_t>(wide), {at, left});
}

#endif

}  // namespace

std::uint32_t portable_crc32c(std::uint32_t crc, std::string_view bytes) {
  // Boost takes the initial remainder with its bits reversed. The inner CRC, of no bytes, does that.
  constexpr std::uint32_t kPolynomial = 0x1EDC6F41;
  boost::crc_optimal<32, kPolynomial, 0, UINT32_MAX, true, true> sum(
      boost::crc_optimal<32, kPolynomial, 0, 0, false, true>(~crc).checksum());
  sum.process_bytes(bytes.data(), bytes.size());
  return sum.checksum();
}

std::uint32_t crc32c(std::uint32_t crc, std::string_view bytes) {
#if defined(WARREN_CRC_TARGET)
  static const bool kHasInstruction = has_instruction();
  if (kHasInstruction) return ~by_instruction(~crc, bytes);
#endif
  return portable_crc32c(crc, bytes);
}

}  // namespace warren

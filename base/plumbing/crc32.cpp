#include "base/plumbing/crc32.h"

#include <zlib.h>

#include <array>

#if defined(__x86_64__)
#include <wmmintrin.h>
#endif

namespace warren {
namespace {

std::uint32_t continue_crc32(std::uint32_t crc, std::string_view bytes) {
  if (bytes.empty()) return crc;  // zlib takes a null pointer for a new start.
  return static_cast<std::uint32_t>(
      crc32_z(crc, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

#if defined(__x86_64__)

constexpr std::size_t kFoldedRoundBytes = 64;

__m128i take_crc_lane(std::string_view& bytes) {
  const __m128i lane = _mm_loadu_si128(reinterpret_cast<const __m128i*>(bytes.data()));
  bytes.remove_prefix(sizeof lane);
  return lane;
}

/// Moves `lane` forwards by the distance for which the factors stand, and adds it to `next`.
__attribute__((target("pclmul"))) __m128i fold_crc_lane(__m128i lane, __m128i factors,
                                                        __m128i next) {
  return _mm_xor_si128(next, _mm_xor_si128(_mm_clmulepi64_si128(lane, factors, 0x00),
                                           _mm_clmulepi64_si128(lane, factors, 0x11)));
}

/// Reduces the input to 16 bytes with the same remainder, because zlib uses no such instruction.
/// Requires: at least kFoldedRoundBytes.
/// Source: Gopal et al., "Fast CRC Computation for Generic Polynomials Using PCLMULQDQ".
__attribute__((target("pclmul"))) std::uint32_t crc32_by_folding(std::string_view bytes) {
  const __m128i by_four_lanes = _mm_set_epi64x(0x01C6E41596, 0x0154442BD4);
  const __m128i by_one_lane = _mm_set_epi64x(0x00CCAA009E, 0x01751997D0);
  __m128i a = _mm_xor_si128(take_crc_lane(bytes), _mm_cvtsi32_si128(-1));
  __m128i b = take_crc_lane(bytes), c = take_crc_lane(bytes), d = take_crc_lane(bytes);
  while (bytes.size() >= kFoldedRoundBytes) {
    a = fold_crc_lane(a, by_four_lanes, take_crc_lane(bytes));
    b = fold_crc_lane(b, by_four_lanes, take_crc_lane(bytes));
    c = fold_crc_lane(c, by_four_lanes, take_crc_lane(bytes));
    d = fold_crc_lane(d, by_four_lanes, take_crc_lane(bytes));
  }
  b = fold_crc_lane(a, by_one_lane, b);
  c = fold_crc_lane(b, by_one_lane, c);
  d = fold_crc_lane(c, by_one_lane, d);
  std::array<char, sizeof d> folded{};
  _mm_storeu_si128(reinterpret_cast<__m128i*>(folded.data()), d);
  // The initial value is in the first lane already, and zlib inverts the one that it is given.
  return continue_crc32(continue_crc32(UINT32_MAX, {folded.data(), folded.size()}), bytes);
}

#endif

}  // namespace

std::uint32_t crc32_of(std::string_view bytes) {
#if defined(__x86_64__)
  static const bool kCanFold = __builtin_cpu_supports("pclmul");
  if (kCanFold && bytes.size() >= kFoldedRoundBytes) return crc32_by_folding(bytes);
#endif
  return continue_crc32(0, bytes);
}

std::uint32_t crc32_of_both(std::uint32_t first, std::uint32_t second, std::size_t second_bytes) {
  return static_cast<std::uint32_t>(
      crc32_combine(first, second, static_cast<z_off_t>(second_bytes)));
}

}  // namespace warren

#include "base/plumbing/crc32c_combine.h"

#include <array>
#include <cstddef>
#include <utility>

namespace warren {
namespace {

/// A CRC is a polynomial whose highest bit is the constant term. This is the product of two, modulo
/// the CRC's own polynomial.
std::uint32_t multiply_crcs(std::uint32_t a, std::uint32_t b) {
  constexpr std::uint32_t kReversedPolynomial = 0x82F63B78;
  std::uint32_t product = 0;
  for (; a != 0; a <<= 1) {
    product ^= (a >> 31) * b;
    b = (b >> 1) ^ ((b & 1) * kReversedPolynomial);
  }
  return product;
}

/// Zero bytes multiply a CRC by a factor. `of[k][n]` is the factor for n * 256^k of them.
struct ZeroByteFactors {
  std::array<std::array<std::uint32_t, 256>, sizeof(std::uint64_t)> of{};

  ZeroByteFactors() {
    constexpr std::uint32_t kOne = 1U << 31;
    std::uint32_t step = kOne >> 8;
    for (auto& row : of) {
      std::uint32_t power = kOne;
      for (std::uint32_t& factor : row) factor = std::exchange(power, multiply_crcs(step, power));
      step = power;
    }
  }
};

}  // namespace

std::uint32_t combine_crc32c(std::uint32_t first, std::uint32_t second, std::uint64_t second_size) {
  static const ZeroByteFactors kFactors;
  for (std::size_t digit = 0; second_size != 0; ++digit, second_size >>= 8)
    first = multiply_crcs(kFactors.of[digit][second_size & 0xFF], first);
  return first ^ second;
}

}  // namespace warren

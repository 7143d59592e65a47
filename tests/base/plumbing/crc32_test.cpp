#include "base/plumbing/crc32.h"

#include <gtest/gtest.h>
#include <zlib.h>

#include <string>

namespace warren {
namespace {

TEST(Crc32Test, EqualsThatOfZlibForEachLengthAndAlignment) {
  std::string bytes(600, '\0');
  for (std::size_t n = 0; n < bytes.size(); ++n) bytes[n] = static_cast<char>(n * n / 3 + 7);
  for (std::size_t skipped = 0; skipped <= bytes.size(); ++skipped) {
    const std::string_view rest = std::string_view(bytes).substr(skipped);
    EXPECT_EQ(crc32_of(rest), crc32_z(0, reinterpret_cast<const Bytef*>(rest.data()), rest.size()));
    EXPECT_EQ(crc32_of_both(crc32_of(bytes.substr(0, skipped)), crc32_of(rest), rest.size()),
              crc32_of(bytes));
  }
}

}  // namespace
}  // namespace warren

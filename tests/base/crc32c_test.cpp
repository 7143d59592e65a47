#include "base/crc32c.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <random>
#include <string>

namespace warren {
namespace {

TEST(Crc32c, IsThatOfRfc3720) {
  std::string up(32, '\0');
  for (std::size_t i = 0; i < up.size(); ++i) up[i] = static_cast<char>(i);
  EXPECT_EQ(crc32c(0, std::string(32, '\0')), 0x8A9136AAu);
  EXPECT_EQ(crc32c(0, std::string(32, '\xFF')), 0x62A8AB43u);
  EXPECT_EQ(crc32c(0, up), 0x46DD794Eu);
  EXPECT_EQ(crc32c(0, std::string(up.rbegin(), up.rend())), 0x113FDB5Cu);
}

TEST(Crc32c, KeepsItsValuesForShortAndLongInputs) {
  std::string bytes(10'000, '\0');
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>(i * i);
  EXPECT_EQ(crc32c(0, bytes.substr(0, 5)), 0x9801E437u);
  EXPECT_EQ(crc32c(0, bytes.substr(0, 3079)), 0x42B5C803u);
  EXPECT_EQ(crc32c(0, bytes), 0x74ADE215u);
  EXPECT_EQ(portable_crc32c(0, bytes), 0x74ADE215u);
  EXPECT_EQ(portable_crc32c(0x9801E437u, bytes.substr(5)), 0x74ADE215u);
}

/// Long inputs use the CPU's CRC instruction in three lanes, and short ones in one.
TEST(Crc32c, IsTheSameInOnePieceAndByteByByte) {
  std::mt19937 random(7);
  std::string bytes(10'000, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random());
  for (const std::size_t size : {0, 1, 7, 8, 9, 3071, 3072, 3080, 6151, 10'000}) {
    const std::string_view whole(bytes.data(), size);
    std::uint32_t single = 0;
    for (std::size_t i = 0; i < size; ++i) single = crc32c(single, whole.substr(i, 1));
    EXPECT_EQ(crc32c(0, whole), single) << size;
  }
}

}  // namespace
}  // namespace warren

#include "base/plumbing/crc32c_combine.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "base/crc32c.h"

namespace warren {
namespace {

TEST(Crc32cCombine, GivesTheCrcOfTheWhole) {
  std::string bytes(70'000, '\0');
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>(i * i % 251);
  const std::string_view whole = bytes;
  for (const std::size_t size : {0U, 1U, 255U, 256U, 257U, 32'761U, 65'536U, 69'999U, 70'000U}) {
    const std::size_t cut = whole.size() - size;
    EXPECT_EQ(combine_crc32c(crc32c(0, whole.substr(0, cut)), crc32c(0, whole.substr(cut)), size),
              crc32c(0, whole))
        << size;
  }
}

}  // namespace
}  // namespace warren

// Large blocks are compressed only if samples of them shrink.
#include "storage/disc/bodies/compression_probe.h"

#include <gtest/gtest.h>

#include <string>

#include "base/prng.h"

namespace warren::storage {
namespace {

std::string incompressible_block(std::size_t size) {
  Prng prng(size);
  std::string block(size, '\0');
  for (char& byte : block) byte = static_cast<char>(prng.below(256));
  return block;
}

TEST(CompressionProbeTest, SkipsLargeRandomBlocksOnly) {
  for (const std::size_t size :
       {kProbedBlockBytesMin, std::size_t{1} << 20, std::size_t{5} << 20}) {
    EXPECT_FALSE(is_worth_compressing(incompressible_block(size))) << size;
    EXPECT_TRUE(is_worth_compressing(std::string(size, 'x'))) << size;
  }
  EXPECT_TRUE(is_worth_compressing(incompressible_block(kProbedBlockBytesMin - 1)));
}

TEST(CompressionProbeTest, FindsACompressibleQuarterAnywhere) {
  constexpr std::size_t kQuarter = 256 << 10;
  for (std::size_t quarter = 0; quarter < 4; ++quarter) {
    std::string block = incompressible_block(4 * kQuarter);
    block.replace(quarter * kQuarter, kQuarter, kQuarter, 'x');
    EXPECT_TRUE(is_worth_compressing(block)) << quarter;
  }
}

}  // namespace
}  // namespace warren::storage

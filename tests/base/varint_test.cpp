#include "base/varint.h"

#include <gtest/gtest.h>

namespace warren {
namespace {

TEST(VarintTest, NumbersAreAppendedWithTheirLowestSevenBitsFirst) {
  const auto appended = [](std::uint64_t value) {
    std::string out = "x";
    put_varint(out, value);
    return out;
  };
  EXPECT_EQ(appended(0), std::string("x\0", 2));
  EXPECT_EQ(appended(127), "x\x7f");
  EXPECT_EQ(appended(128), "x\x80\x01");
  EXPECT_EQ(appended(624'485), "x\xe5\x8e\x26");
  EXPECT_EQ(appended(UINT64_MAX), "x" + std::string(9, '\xff') + "\x01");
}

TEST(VarintTest, NumbersAreReadBack) {
  for (const std::uint64_t value : {std::uint64_t{0}, std::uint64_t{128}, UINT64_MAX}) {
    std::string bytes;
    put_varint(bytes, value);
    ByteReader in(bytes);
    EXPECT_EQ(take_varint(in), value);
    EXPECT_TRUE(in.ok() && in.at_end());
  }
}

TEST(VarintTest, ACutNumberOrOneOfMoreThan64BitsFailsTheReader) {
  for (const std::string& bytes :
       {std::string(), std::string("\x80"), std::string(9, '\xff') + "\x02"}) {
    ByteReader in(bytes);
    EXPECT_EQ(take_varint(in), 0U);
    EXPECT_FALSE(in.ok());
  }
}

}  // namespace
}  // namespace warren

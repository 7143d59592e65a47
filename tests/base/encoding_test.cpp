#include "base/encoding.h"

#include <gtest/gtest.h>

namespace warren {
namespace {

TEST(Encoding, Base64MatchesTheExamplesOfRfc4648) {
  const std::pair<const char*, const char*> examples[] = {
      {"", ""}, {"f", "Zg=="}, {"fo", "Zm8="}, {"foo", "Zm9v"}, {"foobar", "Zm9vYmFy"}};
  for (const auto& [bytes, text] : examples) {
    EXPECT_EQ(to_base64(bytes), text);
    EXPECT_EQ(from_base64(text), bytes);
  }
  EXPECT_EQ(to_base64("\xFB\xFF"), "+/8=");
  EXPECT_EQ(to_base64url("\xFB\xFF"), "-_8");
}

TEST(Encoding, EveryByteAndLengthComesBack) {
  std::string bytes;
  for (int i = 0; i <= 256; ++i) {
    EXPECT_EQ(from_base64(to_base64(bytes)), bytes);
    EXPECT_EQ(from_base64url(to_base64url(bytes)), bytes);
    EXPECT_EQ(from_hex(to_hex(bytes)), bytes);
    bytes.push_back(static_cast<char>(i * 37));
  }
}

TEST(Encoding, HexIsWrittenInLowerCaseAndReadInEither) {
  EXPECT_EQ(to_hex("\x01\xAB"), "01ab");
  EXPECT_EQ(from_hex("01Ab"), "\x01\xAB");
}

TEST(Encoding, Base64IgnoresTheBitsBehindTheLastByte) { EXPECT_EQ(from_base64("Zh=="), "f"); }

TEST(Encoding, MalformedTextIsRefused) {
  for (const char* bad : {"abc", "====", "a===", "Zg==Zg==", "Zm9\n", "-_8=", "Zg..", "Zg.=", "Zg",
                          "Zm9v    ", " Zg=", "Z g="})
    EXPECT_FALSE(from_base64(bad)) << bad;
  for (const char* bad : {"A", "AB", "AA==", "+/8"}) EXPECT_FALSE(from_base64url(bad)) << bad;
  for (const char* bad : {"a", "0g", "-1", "+1", " 1", "0x"}) EXPECT_FALSE(from_hex(bad)) << bad;
}

}  // namespace
}  // namespace warren

#include "node/config/formats/text_file.h"

#include <gtest/gtest.h>

#include <string>

namespace warren::config {
namespace {

using std::string_literals::operator""s;

std::string utf16(const std::string& ascii, bool big) {
  std::string out = big ? "\xFE\xFF" : "\xFF\xFE";
  for (const char c : ascii) out += big ? std::string{'\0', c} : std::string{c, '\0'};
  return out;
}

TEST(TextFileTest, ReadsWhatEditorsOfAllSystemsSave) {
  const std::string text = "heartbeat = 5\nchannel_max = 7\n";
  EXPECT_EQ(*plain_text(text), text);
  EXPECT_EQ(*plain_text("\xEF\xBB\xBF" + text), text);
  for (const bool big : {false, true}) {
    EXPECT_EQ(*plain_text(utf16(text, big)), text);
    const auto unmarked = plain_text(utf16(text, big).substr(2));
    ASSERT_FALSE(unmarked);
    EXPECT_NE(unmarked.error().text.find("UTF-16 without a byte order mark"), std::string::npos);
  }
  EXPECT_EQ(*plain_text("a = 1\rb = 2\r"), "a = 1\nb = 2\n") << "old Macs";
  EXPECT_EQ(*plain_text("a = 1\r\nb = 2\r\n"), "a = 1\r\nb = 2\r\n");
  EXPECT_EQ(*plain_text(""), "");
}

TEST(TextFileTest, Utf16BecomesUtf8) {
  EXPECT_EQ(*plain_text("\xFF\xFE\xFC\x00\xAC\x20\x3D\xD8\x00\xDE"s), "\u00fc\u20ac\U0001F600");
}

TEST(TextFileTest, RefusesBinaryFiles) {
  for (const std::string& bad : {"a = 1\0b"s, "\xFF\xFE\x41"s, "\xFF\xFE\x00\xDC"s,
                                 "\xFF\xFE\x3D\xD8"s, "\xFF\xFE\x3D\xD8\x41\x00"s, "\0\0"s}) {
    const auto read = plain_text(bad);
    ASSERT_FALSE(read);
    EXPECT_EQ(read.error().code, Errc::invalid_argument);
  }
  MemoryFiles files;
  files.add("/etc/x.conf", "ab\0"s);
  EXPECT_NE(read_text(files, "/etc/x.conf").error().text.find("/etc/x.conf"), std::string::npos);
  EXPECT_EQ(read_text(files, "/etc/none").error().code, Errc::not_found);
}

}  // namespace
}  // namespace warren::config

// Definitions as RabbitMQ writes them with --format erlang.

#include "node/ctl/output/external_term.h"

#include "base/bytes.h"

#include <gtest/gtest.h>
#include <zlib.h>

#include <string>

namespace warren::ctl {
namespace {

namespace json = boost::json;

std::string from_hex(std::string_view hex) {
  std::string out;
  for (std::size_t i = 0; i + 1 < hex.size(); i += 2)
    out.push_back(static_cast<char>(std::stoi(std::string(hex.substr(i, 2)), nullptr, 16)));
  return out;
}

/// term_to_binary of Erlang 25 for #{a => {1, 2.5, "abc", [], -5, 1 bsl 40, -(1 bsl 63), true, undefined}, <<"é">> => [{x, 1}]}.
const std::string kKinds = from_hex(
    "83740000000264000161680961014640040000000000006b00036162636a62fffffffb6e06000000000000016e080100"
    "0000000000008064000474727565640009756e646566696e65646d00000002c3a96c0000000168026400017861016a");

TEST(ExternalTermTest, EveryKindHasItsCounterpart) {
  const auto read = from_external_term(kKinds);
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ(*read, json::parse(R"({"a": [1, 2.5, [97, 98, 99], [], -5, 1099511627776, -9223372036854775808, true, null],
                                   "é": [["x", 1]]})"));
}

TEST(ExternalTermTest, WhatIsWrittenIsReadAgain) {
  const json::value value = json::parse(
      R"({"users": [{"name": "é", "limits": {}}], "n": [0, -1, 2147483648, 18446744073709551615, 1.5, null, false], "true": ""})");
  const std::string written = to_external_term(value);
  const auto read = from_external_term(written);
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ(*read, value);
  // RabbitMQ looks the parts up by atom.
  EXPECT_NE(written.find("\x77\x05users"), std::string::npos);
  EXPECT_NE(written.find(std::string("m\0\0\0\4name", 9)), std::string::npos);
}

TEST(ExternalTermTest, PackedTermsAreUnpacked) {
  const std::string plain = kKinds.substr(1);
  std::string packed(compressBound(plain.size()), '\0');
  uLongf size = packed.size();
  ASSERT_EQ(compress(reinterpret_cast<Bytef*>(packed.data()), &size, reinterpret_cast<const Bytef*>(plain.data()),
                     plain.size()), Z_OK);
  packed.resize(size);
  const auto wrap = [&](std::uint32_t claimed) {
    std::string out = "\x83\x50";
    ByteWriter(out).u32(claimed);
    return out + packed;
  };
  const auto good = from_external_term(wrap(static_cast<std::uint32_t>(plain.size())));
  ASSERT_TRUE(good) << good.error().text;
  EXPECT_EQ(*good, *from_external_term(kKinds));
  for (const std::uint32_t claimed : {0u, 1u, static_cast<std::uint32_t>(plain.size() + 1), 0xFFFFFFFFu})
    EXPECT_FALSE(from_external_term(wrap(claimed))) << claimed;
}

TEST(ExternalTermTest, WhatIsCutOrForeignIsRefused) {
  for (std::size_t size = 0; size < kKinds.size(); ++size)
    EXPECT_FALSE(from_external_term(std::string_view(kKinds).substr(0, size))) << size;
  EXPECT_FALSE(from_external_term(kKinds + "x"));
  EXPECT_FALSE(from_external_term("{\"users\": []}"));
  EXPECT_FALSE(from_external_term(std::string("\x83\x67", 2))) << "a pid";
  std::string deep = "\x83";
  for (int i = 0; i <= kExternalDepthMax; ++i) deep += std::string("\x68\x01", 2);
  EXPECT_EQ(from_external_term(deep + "\x6a").error().text, "the term is nested too deeply");
}

}  // namespace
}  // namespace warren::ctl

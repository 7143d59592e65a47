// Arguments of control calls, as nodes and tools give them.
#include "cluster/transport/calls/call_args.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>

#include "base/plumbing/json_reader.h"

namespace warren::transport {
namespace {

namespace json = boost::json;

constexpr std::int64_t kMost = std::numeric_limits<std::int64_t>::max();

TEST(CallArgs, ANumberOfAnyType) {
  const json::object args{{"int", -5},
                          {"size", std::size_t{100}},
                          {"huge", std::numeric_limits<std::uint64_t>::max()},
                          {"real", 2.5},
                          {"text", "7"}};
  EXPECT_EQ(integer_in(args, "int", 1), -5);
  EXPECT_EQ(integer_in(args, "size", 1), 100) << "a node that asks itself makes no text of it";
  EXPECT_EQ(integer_in(args, "huge", 1), kMost);
  EXPECT_EQ(integer_in(args, "real", 1), 2);
  EXPECT_EQ(integer_in(args, "text", 1), 1);
  EXPECT_EQ(integer_in(args, "none", 1), 1);
}

TEST(CallArgs, RawBytesTravelAsTheyAre) {
  const std::string bytes("\0\"\\\xff{}\0", 7);
  const json::object args{{"name", std::string("a\0b", 3)}, {kRawBytesKey, bytes}};
  const std::string sent = encode_call_json(args);
  EXPECT_TRUE(sent.ends_with(bytes));
  const auto parsed = parse_call_args(sent);
  ASSERT_TRUE(parsed);
  EXPECT_EQ(*parsed, args);
  EXPECT_EQ(encode_call_json(json::object{{"name", "a"}}), R"({"name":"a"})");
}

}  // namespace
}  // namespace warren::transport

// Messages on their way through a record. tests/conformance checks the conversion of each property.

#include <gtest/gtest.h>

#include <string>

#include "base/encoding.h"
#include "node/message/conversion.h"
#include "node/wire/amqp10/message/conversion.h"
#include "tests/node/wire/amqp10/message/records.h"

namespace warren::amqp10 {
namespace {

std::string unhex(const std::string& hex) { return from_hex(hex).value_or("not hex"); }

TEST(Amqp10Message, EveryFormOfBodyIsDeliveredByteForByte) {
  for (const char* hex :
       {"005375a000", "005375a00161", "005375b00000000161", "005375a00161005375a000005375a0026263",
        "00800000000000000075a00161", "005377a10161", "00537740", "00537540", "0053764500537645",
        "005373d0000000050000000140005374c10100005375a00161005378c10100"}) {
    const std::string payload = unhex(hex);
    IncomingMessage in;
    ASSERT_TRUE(in.parse(payload)) << hex;
    EXPECT_TRUE(test::delivered(test::Record(in)).ends_with("key" + payload)) << hex;
  }
}

TEST(Amqp10Message, SectionsAreDeliveredInTheOrderOfTheStandard) {
  const std::string payload = unhex("005378c10100005375a00161005374c1010000537345");
  IncomingMessage in;
  ASSERT_TRUE(in.parse(payload));
  EXPECT_TRUE(test::delivered(test::Record(in))
                  .ends_with(unhex("00537345005374c10100005375a00161005378c10100")));
}

TEST(Amqp10Message, AHeaderAndOneDataSectionNeedNoNativeSection) {
  const std::string payload = unhex("005370c0020141005375a00161");
  IncomingMessage in;
  ASSERT_TRUE(in.parse(payload));
  EXPECT_EQ(in.native(), nullptr);
  EXPECT_EQ(to_hex(in.props()), "100002");
  EXPECT_EQ(in.body()[0].data(), &payload.back());
}

TEST(Amqp10Message, MalformedMessagesAreRefused) {
  for (const char* hex : {"", "00537045", "a00161", "005375a10161", "005375a00261",
                          "0053774000537740", "005375a00000537740", "005375a00000537045005375a000",
                          "005370c00301a100005375a000", "005374c1020240005375a000", "00537945"}) {
    const std::string payload = unhex(hex);
    const auto parsed = IncomingMessage().parse(payload);
    ASSERT_FALSE(parsed) << hex;
    EXPECT_EQ(parsed.error().code, Errc::corruption) << hex;
  }
}

TEST(Amqp10Message, TheBrokersAnnotationsReplaceThoseOfThePublisher) {
  std::string payload;
  Writer w(payload);
  const auto map = w.described(kMessageAnnotationsSection).begin_map();
  w.symbol("x-exchange").string("old").symbol("x-delay").long_(5).symbol("mine").ubyte(1);
  w.end_map(map).described(kDataSection).binary("a");
  IncomingMessage in;
  ASSERT_TRUE(in.parse(payload));
  amqp::BasicProperties due;
  due.headers.emplace().set("x-delay", FieldValue(std::int64_t{-5}));
  const std::string out =
      test::delivered(test::Record(amqp::encode_properties(due), "a", in.native()));
  Sections sections;
  ASSERT_TRUE(read_sections(out, sections));
  const Value annotations = sections.message_annotations;
  EXPECT_EQ(annotations.payload()[0], 8);  // the count of keys and values
  EXPECT_EQ(annotations.find("x-exchange").as_text(), "ex");
  EXPECT_EQ(annotations.find("x-delay").as_integer(), -5);
  EXPECT_EQ(annotations.find("mine").as_integer(), 1);
}

TEST(Amqp10Message, ABodyThatOnlyClaimsToBeEncodedIsSentAsData) {
  amqp::BasicProperties basic;
  basic.type = "amqp-1.0";
  for (const std::string& body : {std::string("text"), unhex("00537045005375a000")}) {
    const std::string out =
        test::delivered(test::Record(amqp::encode_properties(basic), body, nullptr));
    Sections sections;
    ASSERT_TRUE(read_sections(out, sections));
    EXPECT_EQ(Reader(sections.body).next().as_binary(), body);
  }
}

}  // namespace
}  // namespace warren::amqp10

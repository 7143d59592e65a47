// The type codec, against the encodings of part 1 of the AMQP 1.0 standard.

#include <gtest/gtest.h>

#include <string>

#include "base/encoding.h"
#include "node/wire/amqp10/types/writer.h"

namespace warren::amqp10 {
namespace {

bool is_well_formed(const std::string& bytes) {
  Reader reader(bytes);
  return reader.next().well_formed() && !reader.failed();
}

TEST(Amqp10Types, EachValueHasItsShortestEncoding) {
  std::string out;
  Writer w(out);
  w.uint(0).uint(255).uint(256).ulong(0).int_(-128).int_(128).long_(-1).short_(-2).boolean(true);
  w.string("a").symbol("").timestamp(1).double_(1);
  EXPECT_EQ(to_hex(out),
            "4352ff7000000100445480710000008055ff61fffe41a10161a300830000000000000001"
            "823ff0000000000000");
  Reader r(out);
  for (const std::int64_t number : {0, 255, 256, 0, -128, 128, -1, -2})
    EXPECT_EQ(r.next().as_integer(), number);
  EXPECT_EQ(r.next().as_bool(), true);
  EXPECT_EQ(r.next().as_text(), "a");
  EXPECT_EQ(r.next().type(), Type::symbol);
  EXPECT_EQ(r.next().as_timestamp(), 1);
  EXPECT_EQ(r.next().as_double(), 1.0);
  EXPECT_TRUE(r.at_end() && r.next().is_null() && !r.failed());
}

TEST(Amqp10Types, CompositesLoseOnlyTheirTrailingNulls) {
  std::string out;
  Writer w(out);
  const auto outer = w.described(0x10).begin_list();
  const auto inner = w.null().begin_list();
  w.null().end_fields(inner).null().null().end_fields(outer);
  EXPECT_EQ(to_hex(out), "005310c003024045");
}

TEST(Amqp10Types, ListsOfEverySizeAroundTheShortFormReadBack) {
  for (std::size_t size = 245; size < 262; ++size) {
    std::string out;
    Writer w(out);
    const auto list = w.begin_list();
    w.binary(std::string(size, 'x')).null().end_list(list);
    EXPECT_TRUE(is_well_formed(out)) << size;
    EXPECT_EQ(Reader(out).next().items().next().payload().size(), size);
  }
}

TEST(Amqp10Types, ElementsOfArraysAreReadAndCopied) {
  std::string out, copy;
  const std::string_view symbols[] = {"a", "bc"};
  Writer(out).symbol_array(symbols);
  EXPECT_EQ(to_hex(out), "e00702a30161026263");
  EXPECT_TRUE(Reader(out).next().contains_text("bc"));
  Writer(copy).value(Reader(out).next().items().next());
  EXPECT_EQ(to_hex(copy), "a30161");
}

TEST(Amqp10Types, BytesThatAreNotUtf8AreReplacedInTextsOnly) {
  // A stray byte, a valid sequence, an overlong one, a surrogate, and one that is cut off.
  const std::string_view text = "a\xff-\xc3\xa9-\xc0\x80-\xed\xa0\x80-\xe2\x82";
  const std::string mended =
      "a?-\xc3\xa9-" + std::string(2, '?') + "-" + std::string(3, '?') + "-" + std::string(2, '?');
  const std::string_view texts[] = {text, text};
  const std::string padding(300, 'x');
  std::string out;
  Writer w(out);
  w.binary(text).string(text).symbol(text).string(padding + std::string(text));
  w.string_array(texts).symbol_array(texts);
  Reader r(out);
  EXPECT_EQ(r.next().as_binary(), text);
  EXPECT_EQ(r.next().as_text(), mended);
  EXPECT_EQ(r.next().as_text(), mended);
  EXPECT_EQ(r.next().as_text(), padding + mended);
  for (int array = 0; array < 2; ++array) {
    Reader elements = r.next().items();
    EXPECT_EQ(elements.next().as_text(), mended);
    EXPECT_EQ(elements.next().as_text(), mended);
  }
  EXPECT_TRUE(r.at_end() && !r.failed());
}

TEST(Amqp10Types, SymbolicDescriptorsHaveTheirNumbers) {
  std::string out;
  Writer(out).described("amqp:amqp-value:*").described(7).string("x");
  const Value value = Reader(out).next();
  EXPECT_EQ(value.descriptor_code(), 0x77U);
  EXPECT_EQ(value.type(), Type::described);
  EXPECT_EQ(value.encoded(), out);
}

TEST(Amqp10Types, DamagedAndExcessiveValuesAreRefused) {
  for (const char* hex : {"01", "a105", "b1ffffffff", "c000", "c0020240", "c003014040", "c1020140",
                          "f000000005ffffffff40", "e0020101", "0053"})
    EXPECT_FALSE(is_well_formed(from_hex(hex).value_or("@"))) << hex;
  EXPECT_FALSE(is_well_formed(std::string(100000, '\0')));
  std::string nested(1, '\x40');
  for (int depth = 1; depth <= kNestingMax + 1; ++depth) {
    std::string outer;
    Writer w(outer);
    const auto list = w.begin_list();
    w.encoded(nested).end_list(list);
    nested = outer;
    EXPECT_EQ(is_well_formed(nested), depth <= kNestingMax);
  }
}

}  // namespace
}  // namespace warren::amqp10

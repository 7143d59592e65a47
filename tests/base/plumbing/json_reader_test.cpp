#include "base/plumbing/json_reader.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

namespace warren {
namespace {

TEST(JsonReaderTest, MembersAreReadByTheirType) {
  const auto document =
      boost::json::parse(R"({"t": "a\u0000b", "f": true, "l": ["x", 1, "y"], "o": {"n": 7}})");
  EXPECT_EQ(text_in(document, "t"), std::string("a\0b", 3));
  EXPECT_TRUE(flag_in(document, "f"));
  EXPECT_EQ(array_in(document, "l").size(), 3U);
  EXPECT_EQ(texts_in(document, "l"), (std::vector<std::string>{"x", "y"}));
  EXPECT_EQ(number_in(object_in(document, "o"), "n"), 7U);
}

TEST(JsonReaderTest, AMissingMemberOrAnotherTypeReadsAsTheDefault) {
  for (const char* text : {"{}", R"({"k": null})", "[1]", "5"}) {
    const auto document = boost::json::parse(text);
    EXPECT_EQ(text_in(document, "k", "d"), "d");
    EXPECT_TRUE(flag_in(document, "k", true));
    EXPECT_EQ(integer_in(document, "k", -1), -1);
    EXPECT_EQ(number_in(document, "k", 9), 9U);
    EXPECT_TRUE(array_in(document, "k").empty());
    EXPECT_TRUE(object_in(document, "k").empty());
    EXPECT_EQ(member_in(member_in(document, "none"), "k"), nullptr);
  }
}

TEST(JsonReaderTest, NumbersNeverWrapAround) {
  const auto document = boost::json::parse(
      R"({"max": 18446744073709551615, "minus": -3, "half": -2.5, "huge": 1e30, "tiny": -1e30, "text": "1"})");
  EXPECT_EQ(number_in(document, "max"), UINT64_MAX);
  EXPECT_EQ(number_in(document, "huge"), UINT64_MAX);
  EXPECT_EQ(natural_of(2.0), 2U);
  EXPECT_EQ(natural_of(2.5, 9), 9U);
  for (const char* key : {"minus", "half", "text"})
    EXPECT_EQ(number_in(document, key, 9), 9U) << key;
  EXPECT_EQ(integer_in(document, "max"), INT64_MAX);
  EXPECT_EQ(integer_in(document, "minus"), -3);
  EXPECT_EQ(integer_in(document, "half"), -2);
  EXPECT_EQ(integer_in(document, "huge"), INT64_MAX);
  EXPECT_EQ(integer_in(document, "tiny"), -INT64_MAX);
}

TEST(JsonReaderTest, TheFirstFaultNamesItsPath) {
  const auto fault_of = [](const char* text) {
    const auto document = boost::json::parse(text);
    const JsonReader in(document);
    for (const JsonReader& node : in["site"]["nodes"].items(2)) {
      node["name"].text();
      node["port"].number();
    }
    EXPECT_EQ(in.ok(), in.fault().empty());
    return in.fault();
  };
  EXPECT_EQ(fault_of(R"({"site": {"nodes": [{"name": "a", "port": 1}]}})"), "");
  EXPECT_EQ(fault_of("[]"), "the document is not an object");
  EXPECT_EQ(fault_of("{}"), "'site' is missing");
  EXPECT_EQ(fault_of(R"({"site": {"nodes": 1}})"), "'site.nodes' is not an array");
  EXPECT_EQ(fault_of(R"({"site": {"nodes": [1, 2, 3]}})"),
            "'site.nodes' is not an array of at most 2 items");
  EXPECT_EQ(fault_of(R"({"site": {"nodes": [{"name": "a", "port": 1}, {"name": 2}]}})"),
            "'site.nodes[1].name' is not a string");
  EXPECT_EQ(fault_of(R"({"site": {"nodes": [{"name": "a", "port": 1.5}]}})"),
            "'site.nodes[0].port' is not a natural number");
}

}  // namespace
}  // namespace warren

#include "node/http/protocol/message.h"

#include <gtest/gtest.h>

#include "base/encoding.h"

namespace warren::http {
namespace {

TEST(PercentDecode, UndoesEscapesAndKeepsPlusInPaths) {
  EXPECT_EQ(decode_text("a%2Fb%2f"), "a/b/");
  EXPECT_EQ(decode_text("a+b"), "a+b");
  EXPECT_EQ(decode_text("a+b", Plus::space), "a b");
  EXPECT_EQ(decode_text("%C3%A4"), "\xC3\xA4");
}

TEST(PercentDecode, RefusesMalformedEscapes) {
  for (const char* bad : {"%", "%2", "%zz", "a%2", "%00", "%-1"})
    EXPECT_FALSE(decode_text(bad)) << bad;
}

TEST(ParseTarget, KeepsEscapedSlashesAsOneSegment) {
  Request request;
  ASSERT_TRUE(parse_target("/api/queues/%2F/a%2Fb?page=2&name=x%20y&use_regex&e=", request));
  EXPECT_EQ(request.path, (std::vector<std::string>{"api", "queues", "/", "a/b"}));
  EXPECT_EQ(request.parameter("page"), "2");
  EXPECT_EQ(request.parameter("name"), "x y");
  EXPECT_TRUE(request.flag("use_regex"));
  EXPECT_FALSE(request.flag("page"));
  EXPECT_EQ(request.parameter("e"), "");
}

using Path = std::vector<std::string>;

Path path(std::string_view target) {
  Request request;
  EXPECT_TRUE(parse_target(target, request));
  return request.path;
}

TEST(ParseTarget, SkipsSchemeAndHost) {
  EXPECT_EQ(path("http://host:15672/api/queues/%2F"), (Path{"api", "queues", "/"}));
  EXPECT_EQ(path("https://[::1]/api?x=http://y/z"), (Path{"api"}));
  EXPECT_EQ(path("http://host"), Path{});
  EXPECT_EQ(path("/api/queues/a://b/c"), (Path{"api", "queues", "a:", "b", "c"}));
}

TEST(ParseTarget, KeepsOnlyEmptyNamesOfExchanges) {
  EXPECT_EQ(path("/api/exchanges/%2F//publish"), (Path{"api", "exchanges", "/", "", "publish"}));
  EXPECT_EQ(path("/api/bindings/%2F/e//q/a"), (Path{"api", "bindings", "/", "e", "", "q", "a"}));
  EXPECT_EQ(path("/tools/api/exchanges/%2F//publish"),
            (Path{"tools", "api", "exchanges", "/", "", "publish"}));
  EXPECT_EQ(path("//api//exchanges/%2F/"), (Path{"api", "exchanges", "/"}));
}

TEST(ParseTarget, TakesUnescapedCharactersAsTheyAre) {
  EXPECT_EQ(path("/api/queues/%2F/a#b [c]|\"d\"{e}^\\+\xC3\xA4"),
            (Path{"api", "queues", "/", "a#b [c]|\"d\"{e}^\\+\xC3\xA4"}));
  EXPECT_EQ(path("/./api/../."), (Path{".", "api", "..", "."}));
  Request request;
  ASSERT_TRUE(parse_target("/api?name=^a[0-9]{2}|#?=b+c%2B&&family[]=x", request));
  EXPECT_EQ(request.parameter("name"), "^a[0-9]{2}|#?=b c+");
  EXPECT_EQ(request.parameter("family[]"), "x");
  EXPECT_EQ(request.pairs.size(), 2U);
}

TEST(ParseTarget, RefusesNulBytes) {
  for (const char* bad : {"/api/a%00", "/api?a%00=b", "/api?a=%00"}) {
    Request request;
    EXPECT_FALSE(parse_target(bad, request)) << bad;
  }
}

TEST(ParseTarget, RefusesBadEscapesInPathAndQuery) {
  Request a, b;
  EXPECT_FALSE(parse_target("/api/%g0", a));
  EXPECT_FALSE(parse_target("/api?x=%", b));
}

TEST(ParseBasic, SplitsAtTheFirstColon) {
  const auto login = parse_basic("Basic " + to_base64("user:pa:ss"));
  ASSERT_TRUE(login);
  EXPECT_EQ(login->first, "user");
  EXPECT_EQ(login->second, "pa:ss");
  EXPECT_TRUE(parse_basic("bAsIc " + to_base64("u:p")));
}

TEST(ParseBasic, RefusesOtherThings) {
  for (const char* bad : {"", "Basic", "Basic ", "Basic !!!!", "Bearer abc", "Basic dXNlcg=="})
    EXPECT_FALSE(parse_basic(bad)) << bad;
}

TEST(QuotePlus, EscapesWhatPathsCannotHold) { EXPECT_EQ(quote_plus("a b~/\xC3"), "a+b%7E%2F%C3"); }

TEST(Targets, LoseAPrefixOfAnyLength) {
  const auto stripped = [](std::string_view target, std::string_view prefix) {
    Request request;
    EXPECT_TRUE(parse_target(target, request));
    strip_prefix(request.path, prefix);
    return request.path;
  };
  using Path = std::vector<std::string>;
  EXPECT_EQ(stripped("/tools/rabbit/api/overview", "/tools/rabbit"), (Path{"api", "overview"}));
  EXPECT_EQ(stripped("/rabbit/api/overview", "/rabbit/"), (Path{"api", "overview"}));
  EXPECT_EQ(stripped("/tools/rabbit", "/tools/rabbit"), Path{});
  EXPECT_EQ(stripped("/api/overview", "/api"), (Path{"api", "overview"}));
  EXPECT_EQ(stripped("/api/api/overview", "/api"), (Path{"api", "overview"}));
  EXPECT_EQ(stripped("/tools/api/overview", "/tools/rabbit"), (Path{"tools", "api", "overview"}));
}

}  // namespace
}  // namespace warren::http

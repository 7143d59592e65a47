#include "node/http/protocol/sites.h"

#include <gtest/gtest.h>

namespace warren::http {
namespace {

/// A change asked for by a page of `origin`; `fetch_site` as newer browsers add it.
Request change(std::string origin, std::string fetch_site = "", std::string method = "PUT") {
  Request request;
  request.method = std::move(method);
  request.origin = std::move(origin);
  request.fetch_site = std::move(fetch_site);
  request.host = "broker.example:15672";
  request.content_type = "application/json; charset=utf-8";
  request.body = "{}";
  return request;
}

int status(const Request& request, const std::vector<std::string>& allowed = {}) {
  return refuse_page(request, allowed).status;
}

TEST(Sites, ToolsSendWhatTheyLike) {
  for (const char* type :
       {"", "application/json", "application/x-www-form-urlencoded", "text/plain"}) {
    Request request = change("");
    request.content_type = type;
    EXPECT_EQ(status(request), 0) << type;
  }
}

TEST(Sites, PagesOfThisServerMayChangeThings) {
  EXPECT_EQ(status(change("http://broker.example:15672")), 0);
  EXPECT_EQ(status(change("http://BROKER.example:15672")), 0);
  EXPECT_EQ(status(change("http://other.name", "same-origin")),
            0);  // behind a proxy that changes Host
  EXPECT_EQ(status(change("", "none")), 0);
  Request proxied = change("https://ops.example");
  EXPECT_EQ(status(proxied), 403);
  proxied.forwarded_host = "ops.example, inner";
  EXPECT_EQ(status(proxied), 0);
}

TEST(Sites, PagesOfOthersMayNot) {
  for (const char* method : {"PUT", "POST", "DELETE"}) {
    for (const char* origin :
         {"http://evil.example", "null", "http://broker.example", "http://broker.example:15673"})
      EXPECT_EQ(status(change(origin, "", method)), 403) << method << " " << origin;
    for (const char* site : {"cross-site", "same-site"}) {
      EXPECT_EQ(status(change("", site, method)), 403) << method << " " << site;
      EXPECT_EQ(status(change("http://broker.example:15672", site, method)), 403)
          << method << " " << site;
    }
  }
  EXPECT_EQ(status(change("http://evil.example", "cross-site", "GET")), 0);
  EXPECT_EQ(status(change("http://evil.example", "cross-site", "OPTIONS")), 0);
}

TEST(Sites, AFormIsNoJson) {
  for (const char* type :
       {"text/plain", "application/x-www-form-urlencoded", "multipart/form-data", ""}) {
    Request request = change("http://broker.example:15672", "same-origin");
    request.content_type = type;
    EXPECT_EQ(status(request), 415) << type;
  }
}

TEST(Sites, NamedOriginsMayWithJson) {
  const std::vector<std::string> allowed{"https://ops.example"};
  EXPECT_EQ(status(change("https://ops.example", "cross-site"), allowed), 0);
  EXPECT_EQ(status(change("https://evil.example", "cross-site"), allowed), 403);
  Request empty = change("https://ops.example", "cross-site", "POST");
  empty.body.clear();
  empty.content_type.clear();
  EXPECT_EQ(status(empty, allowed),
            415);  // a form could send this without a CORS preflight
}

TEST(Sites, AnyOriginBringsItsOwnCredentials) {
  const auto value = [](const auto& headers, std::string_view name) {
    for (const auto& [key, text] : headers)
      if (key == name) return text;
    return std::string();
  };
  const Request request = change("https://ops.example", "cross-site", "OPTIONS");
  const auto any = cors_headers(request, {"*"}, 1800);
  EXPECT_EQ(value(any, "access-control-allow-origin"), "*");
  EXPECT_EQ(value(any, "access-control-allow-credentials"), "");
  const auto named = cors_headers(request, {"https://ops.example"}, 1800);
  EXPECT_EQ(value(named, "access-control-allow-origin"), "https://ops.example");
  EXPECT_EQ(value(named, "access-control-allow-credentials"), "true");
  EXPECT_EQ(value(named, "access-control-max-age"), "1800");
  EXPECT_EQ(
      value(cors_headers(request, {"https://other.example"}, 1800), "access-control-allow-origin"),
      "");
}

}  // namespace
}  // namespace warren::http

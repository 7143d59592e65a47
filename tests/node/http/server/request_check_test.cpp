// The check of a request against the description of its route.

#include "node/http/server/request_check.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <string>

namespace warren::http {
namespace {

class RequestCheckTest : public testing::Test {
 protected:
  /// Returns the reason of the refusal, or an empty text.
  static std::string refusal(const Route& route, const std::string& query, const std::string& body,
                             const std::string& content_type = "") {
    Request request;
    EXPECT_TRUE(parse_target("/?" + query, request));
    request.body = body;
    request.content_type = content_type;
    boost::system::error_code not_json;
    const auto value = boost::json::parse(body, not_json);
    const auto checked = check_request(route, request, value.if_object());
    return checked ? "" : checked.error().text;
  }
  static Route route(std::string_view method, std::string_view pattern) {
    return {method, pattern, Tag::management, nullptr};
  }

  const Route delete_queue_{route("DELETE", "/queues/:vhost/:name")};
};

TEST_F(RequestCheckTest, OnlyTheRoutesWithADryRunAcceptOne) {
  for (const Route& each : all_routes()) {
    if (each.method == "GET") continue;
    SCOPED_TRACE(each.pattern);
    const bool in_query = each.pattern.starts_with("/definitions") ||
                          each.pattern == "/all-configuration" ||
                          each.pattern.ends_with("policies/:vhost/:name");
    const bool in_body = each.pattern.ends_with("/alter") || each.pattern.ends_with("/send-back");
    EXPECT_EQ(refusal(each, "dry_run=true", "").empty(), in_query);
    EXPECT_EQ(refusal(each, "dry_run=false", R"({"dry_run":false})"), "");
    for (const char* query : {"dry-run=true", "dryRun", "DRYRUN=1", "dry_run=yes", "dry_run="})
      EXPECT_NE(refusal(each, query, ""), "") << query;
    if (takes_form(each)) continue;
    EXPECT_EQ(refusal(each, "", R"({"dry_run":true})").empty(), in_body);
    for (const char* body : {R"({"dry-run":true})", R"({"dry_run":"true"})", R"({"dry_run":1})",
                             R"({"dry_run":null})", "dry_run=true", "{'dry_run': True}"})
      EXPECT_NE(refusal(each, "", body), "") << body;
  }
}

TEST_F(RequestCheckTest, AFlagInTheQueryIsReadOrRefused) {
  for (const char* query : {"if-empty", "if-empty=True", "if-empty=1", "if-empty=0&if-unused=FALSE",
                            "if-empty=1&if-empty=true"})
    EXPECT_EQ(refusal(delete_queue_, query, ""), "") << query;
  EXPECT_EQ(refusal(delete_queue_, "if-empty=on", ""),
            "if-empty must be true or false; nothing was changed");
  EXPECT_EQ(refusal(delete_queue_, "if-empty=true&if-empty=false", ""),
            "if-empty is given as both true and false; nothing was changed");
}

TEST_F(RequestCheckTest, AConditionIsRefusedWhereItWouldBeIgnored) {
  const std::string misplaced =
      "this route takes 'if-empty' only in the query; nothing was changed";
  EXPECT_EQ(refusal(delete_queue_, "if_empty=true", ""), misplaced);
  EXPECT_EQ(refusal(delete_queue_, "", R"({"if-empty":true})"), misplaced);
  EXPECT_EQ(refusal(route("DELETE", "/exchanges/:vhost/:name"), "if-empty=true", ""),
            "this route does not support 'if-empty'; nothing was changed");
}

TEST_F(RequestCheckTest, OnlyAStrictRouteRefusesOtherNames) {
  EXPECT_EQ(refusal(delete_queue_, "_=1", R"({"mode":"delete","arguments":{"dry_run":true}})"), "");
  const Route move = route("POST", "/queues/:vhost/:name/move");
  EXPECT_EQ(refusal(move, "", R"({"all":null,"ids":[],"target":"q"})"), "");
  EXPECT_EQ(refusal(move, "", R"({"all":true,"target":"q","limit":1})"),
            "this route does not take 'limit' in the body; nothing was changed");
  EXPECT_NE(refusal(move, "limit=1", R"({"all":true,"target":"q"})"), "");
}

TEST_F(RequestCheckTest, AFlagInTheBodyMayBeATextUnlessTheRouteIsStrict) {
  const Route put_vhost = route("PUT", "/vhosts/:name");
  EXPECT_EQ(refusal(put_vhost, "", R"({"tracing":"true"})"), "");
  EXPECT_NE(refusal(put_vhost, "", R"({"tracing":"on"})"), "");
  EXPECT_NE(refusal(route("POST", "/queues/:vhost/:name/alter"), "", R"({"force":"true"})"), "");
}

TEST_F(RequestCheckTest, AnUploadCannotAskForADryRunInItsForm) {
  const auto upload = [](const std::string& name) {
    return refusal(
        route("POST", "/definitions"), "",
        "--b\r\nContent-Disposition: form-data; name=\"" + name + "\"\r\n\r\ntrue\r\n--b--",
        "multipart/form-data; boundary=b");
  };
  EXPECT_EQ(upload("redirect"), "");
  EXPECT_EQ(upload("dry_run"), "this route takes 'dry_run' only in the query; nothing was changed");
}

}  // namespace
}  // namespace warren::http

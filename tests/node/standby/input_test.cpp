// What comes from an operator or from the other cluster is checked.

#include <gtest/gtest.h>

#include <string>

#include "node/standby/link/conversation.h"
#include "node/standby/link/credential.h"
#include "node/standby/link/roles.h"

namespace warren::standby {
namespace {

TEST(StandbyInput, ACredentialThatIsCutOrChangedAnywhereIsRefused) {
  const std::string key(kKeyBytes, 'k'), text = credential_text(key);
  EXPECT_EQ(key_of_credential(" " + text + "\r\n").value(), key);
  for (std::size_t at = 0; at < text.size(); ++at) {
    std::string changed = text;
    changed[at] = changed[at] == 'A' ? 'B' : 'A';
    EXPECT_FALSE(key_of_credential(changed)) << at;
    EXPECT_FALSE(key_of_credential(text.substr(0, at))) << at;
  }
}

TEST(StandbyInput, Addresses) {
  for (const auto& [given, meant] : {std::pair{"a.example", "a.example:26672"},
                                     {"rabbit@a", "a:26672"},
                                     {"10.0.0.1:7", "10.0.0.1:7"},
                                     {"[::1]:7", "[::1]:7"},
                                     {"fd00::1", "[fd00::1]:26672"}})
    EXPECT_EQ(parse_address(given).value().text(), meant);
  for (const char* wrong :
       {"", ":1", "a:", "a:0", "a:65536", "a:1x", "[::1", "[::1]7", "a b", "a,b"})
    EXPECT_FALSE(parse_address(wrong)) << wrong;
}

TEST(StandbyInput, AGreetingOfALaterProtocolIsRefusedInWords) {
  Hello hello;
  hello.id = "id";
  Body body = encode_hello(hello);
  EXPECT_TRUE(decode_hello(body));
  body.fields["version_min"] = body.fields["version_max"] = kLinkVersion + 1;
  EXPECT_EQ(decode_hello(body).error().code, Errc::unsupported);
}

TEST(StandbyInput, CutFramesUnaskedAnswersAndTooManyRequestsBreakTheProtocol) {
  std::string frame;
  const auto keep = [&frame](const std::string& head, const std::string&) { frame = head; };
  Conversation asker(keep), server(keep, [](const auto&, const auto&, const auto&) {});
  asker.ask("read", {}, [](const auto&) {});
  for (std::size_t size = 0; size < frame.size(); ++size)
    EXPECT_FALSE(server.on_frame(frame.substr(0, size))) << size;
  EXPECT_FALSE(asker.on_frame(frame));
  for (std::size_t n = 0; n < Conversation::kOpenMax; ++n) EXPECT_TRUE(server.on_frame(frame));
  EXPECT_FALSE(server.on_frame(frame));
  frame.front() = 2;
  EXPECT_TRUE(asker.on_frame(frame));
  EXPECT_FALSE(asker.on_frame(frame));
}

}  // namespace
}  // namespace warren::standby

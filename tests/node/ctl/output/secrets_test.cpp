#include "node/ctl/output/secrets.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

namespace warren::ctl {
namespace {

TEST(SecretsInText, CredentialsAreHidden) {
  const std::pair<const char*, const char*> cases[] = {
      {"to amqp://ann:p@ss@host/v failed on rabbit@n1",
       "to amqp://ann:(hidden)@host/v failed on rabbit@n1"},
      {"amqp://ann:two words@host failed", "amqp://ann:(hidden)@host failed"},
      {"https://t0ken@host/f?sig=abc x", "https://(hidden)@host/f?sig=(hidden) x"},
      {R"({"api-key":"a \"b\" c","n":1})", R"x({"api-key":"(hidden)","n":1})x"},
      {"default_pass = guest   # default", "default_pass = (hidden)   # default"},
      {"fingerprint be7d7332; file and fingerprint differ",
       "fingerprint (hidden); file and fingerprint differ"},
      {"Authorization: Bearer abc def", "Authorization: (hidden) def"},
      {"user 'eyJhbGc.eyJzdWI.c2ln' - refused", "user '(hidden)' - refused"}};
  for (const auto& [given, wanted] : cases) EXPECT_EQ(without_secrets(given), wanted);
}

TEST(SecretsInText, OtherTextStays) {
  for (const char* line : {"", ":", "=", "://", "password:", "routing_key=orders token bucket",
                           "http://host:15672/api answers rabbit@n1", "amqp://ann@host"})
    EXPECT_EQ(without_secrets(line), line);
}

TEST(SecretsInJson, KeysAndRowsOfTablesAreRecognised) {
  auto value = boost::json::parse(R"({"Token":{"a":1},"t":[["x-secret","longstr","s"]],"n":2})");
  hide_secrets(value);
  EXPECT_EQ(boost::json::serialize(value),
            R"x({"Token":"(hidden)","t":[["x-secret","longstr","(hidden)"]],"n":2})x");
}

}  // namespace
}  // namespace warren::ctl

#include "node/http/protocol/session.h"

#include <gtest/gtest.h>

namespace warren::http {
namespace {

constexpr std::int64_t kNow = 1'700'000'000;

TEST(SessionsTest, ACookieHoldsUntilItsTimeOrANewPassword) {
  const Sessions sessions("secret");
  const std::string value = sessions.make("k.ev;in", "hash", kNow + 60);
  EXPECT_EQ(Sessions::user_of(value), "k.ev;in");
  EXPECT_TRUE(sessions.valid(value, "hash", kNow));
  EXPECT_FALSE(sessions.valid(value, "hash", kNow + 60));
  EXPECT_FALSE(sessions.valid(value, "other", kNow));
  EXPECT_FALSE(Sessions("another").valid(value, "hash", kNow));
}

TEST(SessionsTest, NoByteOfItCanBeAnother) {
  const Sessions sessions("secret");
  const std::string value = sessions.make("kevin", "hash", kNow + 60);
  for (std::size_t i = 0; i < value.size(); ++i) {
    std::string forged = value;
    forged[i] = forged[i] == '1' ? '2' : '1';
    EXPECT_FALSE(sessions.valid(forged, "hash", kNow)) << i;
  }
  for (const char* none : {"", ".", "..", "6b.x.y", "6b.99999999999999999999.y", "zz.1.a"})
    EXPECT_FALSE(sessions.valid(none, "hash", 0)) << none;
}

TEST(SessionsTest, FindsItsCookieAmongOthers) {
  const Sessions sessions("secret"), others("another");
  const std::string header =
      "a=b; " + others.cookie_name() + "=no; " + sessions.cookie_name() + "=x.1.y;c=d";
  EXPECT_EQ(sessions.find(header), "x.1.y");
  EXPECT_EQ(sessions.find("a=b"), "");
}

TEST(FormTest, FieldsAndParts) {
  EXPECT_EQ(form_field("username=k%26v&password=a+b%3D", "username"), "k&v");
  EXPECT_EQ(form_field("username=k%26v&password=a+b%3D", "password"), "a b=");
  EXPECT_EQ(form_field("username", "username"), std::nullopt);
  const std::string body =
      "--xyz\r\ncontent-disposition: form-data; name=\"redirect\"\r\n\r\n/\r\n"
      "--xyz\r\ncontent-disposition: form-data; name=\"file\"; "
      "filename=\"a.json\"\r\n\r\n{\"a\":\r\n1}\r\n--xyz--\r\n";
  EXPECT_EQ(form_part("multipart/form-data; boundary=xyz", body, "file"), "{\"a\":\r\n1}");
  EXPECT_EQ(form_part("multipart/form-data; boundary=\"xyz\"", body, "redirect"), "/");
  EXPECT_EQ(form_part("multipart/form-data; boundary=xyz", body, "a.json"), std::nullopt);
  EXPECT_EQ(form_part("application/json", body, "file"), std::nullopt);
  EXPECT_EQ(form_part("multipart/form-data; boundary=xyz", "--xyz\r\nname=\"file\"", "file"),
            std::nullopt);
}

}  // namespace
}  // namespace warren::http

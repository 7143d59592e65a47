#include "node/http/protocol/gzip.h"

#include <gtest/gtest.h>
#include <zlib.h>

namespace warren::http {
namespace {

TEST(Gzip, GivesBackWhatCameInPieces) {
  Gzip gzip;
  std::string packed, all;
  for (int i = 0; i < 500; ++i) {
    const std::string piece = "{\"name\":\"queue " + std::to_string(i) + "\"},";
    gzip.add(piece, i == 499, packed);
    all += piece;
  }
  EXPECT_LT(packed.size() * 4, all.size());
  std::string plain(all.size() + 1, '\0');
  z_stream z{};
  ASSERT_EQ(inflateInit2(&z, 15 + 16), Z_OK);
  z.next_in = reinterpret_cast<Bytef*>(packed.data());
  z.avail_in = static_cast<uInt>(packed.size());
  z.next_out = reinterpret_cast<Bytef*>(plain.data());
  z.avail_out = static_cast<uInt>(plain.size());
  EXPECT_EQ(inflate(&z, Z_FINISH), Z_STREAM_END);
  plain.resize(plain.size() - z.avail_out);
  inflateEnd(&z);
  EXPECT_EQ(plain, all);
}

TEST(Gzip, OnlyForThoseThatTakeIt) {
  for (const char* yes : {"gzip", "deflate, gzip", "gzip;q=0.5", "br;q=1.0, gzip;q=1"})
    EXPECT_TRUE(takes_gzip(yes)) << yes;
  for (const char* no : {"", "identity", "gzip;q=0", "gzip;q=0.0, br", "deflate"})
    EXPECT_FALSE(takes_gzip(no)) << no;
}

}  // namespace
}  // namespace warren::http

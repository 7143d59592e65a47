#include "node/http/protocol/gzip.h"

#include <gtest/gtest.h>

namespace warren::http {
namespace {

TEST(Gzip, OnlyForThoseThatTakeIt) {
  for (const char* yes : {"gzip", "deflate, gzip", "gzip;q=0.5", "br;q=1.0, gzip;q=1"})
    EXPECT_TRUE(takes_gzip(yes)) << yes;
  for (const char* no : {"", "identity", "gzip;q=0", "gzip;q=0.0, br", "deflate"})
    EXPECT_FALSE(takes_gzip(no)) << no;
}

}  // namespace
}  // namespace warren::http

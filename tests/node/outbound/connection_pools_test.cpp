#include "node/outbound/connection_pools.h"

#include <gtest/gtest.h>

namespace warren::outbound {
namespace {

const HttpRequest kAnyRequest = [] {
  HttpRequest request;
  request.url = "https://127.0.0.1/user";
  return request;
}();

TEST(ConnectionPoolsTest, RequestsThatTrustOtherAuthoritiesShareNoConnection) {
  ConnectionPools pools;
  HttpRequest other = kAnyRequest;
  other.tls.ca_file = "other.pem";
  const auto first = pools.pool_for(kAnyRequest, 0);
  EXPECT_NE(pools.pool_for(other, 0), first);
  EXPECT_EQ(pools.pool_for(kAnyRequest, 0), first);
}

TEST(ConnectionPoolsTest, APoolLastsAsLongAsItIsUsed) {
  ConnectionPools pools;
  pools.pool_for(kAnyRequest, 0);
  pools.pool_for(kAnyRequest, 1'000);
  EXPECT_FALSE(pools.drop_ended(ConnectionPool::kIdleMs));
  EXPECT_TRUE(pools.drop_ended(ConnectionPool::kIdleMs + 1'000));
  EXPECT_TRUE(pools.empty());
}

TEST(ConnectionPoolsTest, ADoubtEndsAPoolButNotAtOnceIfItIsNew) {
  ConnectionPools pools;
  pools.pool_for(kAnyRequest, 0)->doubt();
  EXPECT_FALSE(pools.drop_ended(ConnectionPool::kShortLifeMs - 1));
  EXPECT_TRUE(pools.drop_ended(ConnectionPool::kShortLifeMs));
}

}  // namespace
}  // namespace warren::outbound

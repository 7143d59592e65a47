// The routes of an exchange's messages reach another cluster with that cluster's uids.
#include "node/queues/contents/copied_routes.h"
#include "node/queues/queue/delays/stored_route.h"
#include "tests/node/queues/contents/site.h"

namespace warren::broker::test {
namespace {

SliceRoutes sample_slice_routes() {
  metadata::QueueDef full;
  full.name = "full";
  const QueueByUid find = [&full](metadata::QueueUid uid) { return uid == 5 ? &full : nullptr; };
  RouteCollector collector;
  collector.add(1, StoredRoute{true, {{10, 5}, {20, 6}}}.encode(), find);
  collector.add(2, StoredRoute::kMark, find);
  collector.add(3, StoredRoute{false, {{10, 5}}}.encode(), find);
  return collector.finish();
}

TEST(SliceRoutesTest, ATargetKeepsItsHashAndGetsTheUidOfItsName) {
  using Kind = SliceRoutes::Target::Kind;
  const SliceRoutes routes = sample_slice_routes();
  EXPECT_TRUE(
      (routes.targets == std::vector<SliceRoutes::Target>{{10, Kind::queue, "full"}, {20}}));
  EXPECT_EQ(stored_route_of(routes, 1, {77, 0}), (StoredRoute{true, {{10, 77}, {20, 0}}}.encode()));
  EXPECT_EQ(stored_route_of(routes, 2, {77, 0}), "");
}

TEST(SliceRoutesTest, RoutesThatAreHeldBackNameTheSameTargetsInALaterSlice) {
  SliceRoutes read = sample_slice_routes();
  SliceRoutes later{{{30}}, {{9, false, {0}}}};
  later.prepend(read.take_below(3));
  EXPECT_EQ(read.find(1), nullptr);
  EXPECT_NE(read.find(3), nullptr);
  EXPECT_EQ(stored_route_of(later, 1, {1, 2, 3}), (StoredRoute{true, {{10, 2}, {20, 3}}}.encode()));
  EXPECT_EQ(stored_route_of(later, 9, {1, 2, 3}), (StoredRoute{false, {{30, 1}}}.encode()));
}

TEST(SliceRoutesTest, ARouteMayHaveMoreTargetsThanItsShortCountHolds) {
  const SliceRoutes routes{{{10}}, {{1, false, std::vector<std::uint32_t>(70'000, 0)}}};
  EXPECT_TRUE(SliceRoutes::decode(routes.encode()) == routes);
}

TEST(SliceRoutesTest, DamagedBytesAreRefusedOrNameOnlyTargetsThatExist) {
  const SliceRoutes routes = sample_slice_routes();
  const std::string bytes = routes.encode();
  EXPECT_TRUE(SliceRoutes::decode(bytes) == routes);
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    EXPECT_FALSE(SliceRoutes::decode(bytes.substr(0, at))) << at;
    std::string changed = bytes;
    changed[at] = static_cast<char>(changed[at] ^ 0x40);
    const SliceRoutes decoded = SliceRoutes::decode(changed).value_or(SliceRoutes());
    for (const SliceRoutes::Route& route : decoded.routes)
      EXPECT_LT(std::ranges::max(route.awaited), decoded.targets.size()) << at;
  }
}

}  // namespace
}  // namespace warren::broker::test

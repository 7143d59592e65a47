#include "tests/node/queues/contents/site.h"

namespace warren::broker::test {
namespace {

using TransientLoadTest = QueueTest;

TEST_F(TransientLoadTest, ATransientQueueTakesARepeatedSliceOnceAndOnlyOnRequest) {
  make(transient);
  Site source;
  source.publish({{"a"}, {"b"}});
  const std::string bytes = source.slice().slice;
  LoadRequest request{1, false, *decode_slice(bytes)};
  EXPECT_EQ((*SliceLoader::make(*queue_, request))->step(nullptr).error().code, Errc::unsupported);

  request.allows_transient = true;
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto loader = *SliceLoader::make(*queue_, request);
    while (*loader->step(nullptr) != ContentsStep::done) run();
    EXPECT_EQ(loader->outcome().next, 3U);
  }
  publish({"c"});
  const FakeSink& sink = consume(1);
  run();
  EXPECT_EQ(sink.bodies(), (std::vector<std::string>{"a", "b", "c"}));
}

}  // namespace
}  // namespace warren::broker::test

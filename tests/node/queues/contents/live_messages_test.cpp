// A load never pushes out messages that clients have published.
#include "tests/node/queues/contents/site.h"

namespace warren::broker::test {
namespace {

Result<void> load_protecting(Site& target, const std::string& bytes,
                             std::optional<std::uint64_t> unused_at = {}) {
  const auto loader =
      *SliceLoader::make(*target.queue, {1, false, *decode_slice(bytes), true, unused_at});
  auto step = loader->step(nullptr);
  while (step && *step == ContentsStep::more) step = loader->step(nullptr);
  target.run();
  return step ? Result<void>() : step.error();
}

TEST(LiveMessagesTest, ALoadMayFillALengthLimitButNotExceedIt) {
  QueueSettings by_count, by_bytes;
  by_count.max_length = 3;
  by_bytes.max_length_bytes = 6;
  Site source;
  source.publish({{"r1"}, {"r2"}});
  for (const QueueSettings& settings : {by_count, by_bytes}) {
    Site fits(metadata::QueueType::quorum, settings), full(metadata::QueueType::quorum, settings);
    fits.publish({{"l1"}});
    EXPECT_TRUE(load_protecting(fits, source.slice().slice));
    EXPECT_EQ(fits.bodies(), (Bodies{"l1", "r1", "r2"}));
    full.publish({{"l1"}, {"l2"}});
    const auto refused = load_protecting(full, source.slice().slice);
    EXPECT_TRUE(!refused && refused.error().code == Errc::conflict);
    EXPECT_EQ(full.bodies(), (Bodies{"l1", "l2"}));
  }
}

TEST(LiveMessagesTest, ALimitDropsRestoredMessagesOnlyUntilAClientPublishes) {
  QueueSettings settings;
  settings.max_length = 1;
  Site source, unused(metadata::QueueType::quorum, settings),
      used(metadata::QueueType::quorum, settings);
  source.publish({{"r1"}, {"r2"}});
  EXPECT_TRUE(load_protecting(unused, source.slice().slice, unused.load("")->published));
  EXPECT_EQ(unused.bodies(), Bodies{"r2"});
  const std::uint64_t before = used.load("")->published;
  used.publish({{"live"}});
  EXPECT_FALSE(load_protecting(used, source.slice().slice, before));
  EXPECT_EQ(used.bodies(), Bodies{"live"});
}

TEST(LiveMessagesTest, ALoadBeginsNoSegmentThatLetsRetentionDropTheLiveOne) {
  QueueSettings by_size, by_age;
  by_size.retention = {-1, 1'500, 500};
  by_age.retention = {1'000, -1, 500};
  const std::string live(1'000, 'l');
  Site source(metadata::QueueType::stream);
  source.publish({{std::string(1'000, 'r')}});
  for (const QueueSettings& settings : {by_size, by_age}) {
    Site target(metadata::QueueType::stream, settings);
    target.publish({{live}});
    target.advance(2'000);
    EXPECT_FALSE(load_protecting(target, source.slice().slice));
    EXPECT_EQ(target.bodies(), Bodies{live});
  }
}

}  // namespace
}  // namespace warren::broker::test

// A store that opens on a full disc replays its log with a larger write buffer than it keeps.

#include "tests/storage/disc_support.h"
#include "tests/storage/small_disc.h"

namespace warren::storage {
namespace {

using SmallBufferTest = DiscTest;

TEST_F(SmallBufferTest, AStoreThatOpenedOnAFullDiscGoesOnWithAnyBufferSize) {
  SmallDisc small(dir_.path() + "/disc", 100);
  if (!small.mounted()) GTEST_SKIP() << "only root may mount a small file system";
  const std::string value = incompressible(100'000);
  for (const std::size_t mib : {1U, 2U, 7U}) {
    small.fill(20U << 20);
    DiscOptions options;
    options.path = small.path() + "/store" + std::to_string(mib);
    options.log_write_buffer_bytes = mib << 20;
    options.room = std::make_shared<Room>(options.path, 0, log_);
    const auto store = open_disc_store(options, log_).value();
    small.empty();
    for (std::uint64_t index = 1; index <= 30; ++index) {
      ASSERT_TRUE(
          store->write(one_put(Keyspace::log, log_key(1, index), value), Durability::buffered));
      if (index % 15 == 0) {
        ASSERT_TRUE(disc(*store).flush_all());
      }
    }
    EXPECT_EQ(read(*store, Keyspace::log, log_key(1, 30)), value);
  }
}

}  // namespace
}  // namespace warren::storage

// The vital bytes of a store are kept twice, and damage to them costs nothing.

#include <filesystem>
#include <random>

#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class DiscSafetyCopyTest : public DiscTest {
 protected:
  static constexpr GroupUid kQueue = 1, kVital = 9;

  std::unique_ptr<Store> open_with_copies(const std::string& path) {
    DiscOptions options;
    options.path = path;
    options.vital_group = kVital;
    options.reclaim_interval = {};
    auto opened = open_disc_store(options, log_);
    EXPECT_TRUE(opened.has_value()) << (opened ? "" : opened.error().text);
    if (!opened) return nullptr;
    (*opened)->floors_loaded();
    return std::move(*opened);
  }
  /// Larger than a block, and incompressible.
  static std::string message() {
    std::mt19937 random(1);
    std::string bytes(40'000, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random());
    return bytes;
  }
  static void fill(Store& store, const std::string& value) {
    WriteBatch batch;
    batch.put(Keyspace::log, log_key(kQueue, 1), message());
    for (int space = 0; space < kKeyspaceCount; ++space)
      batch.put(static_cast<Keyspace>(space), log_key(kVital, 1), value);
    ASSERT_TRUE(store.write(batch, Durability::synced));
  }
  static bool holds(const Store& store, const std::string& value) {
    for (int space = 0; space < kKeyspaceCount; ++space) {
      const auto row = store.get(static_cast<Keyspace>(space), log_key(kVital, 1));
      if (!row || *row != value) return false;
    }
    const auto row = store.get(Keyspace::log, log_key(kQueue, 1));
    return row && *row == message();
  }
  static void flip(const std::string& path, std::size_t at) {
    std::string bytes = content(path);
    bytes[at] = static_cast<char>(bytes[at] ^ (1 << at % 8));
    replace(path, bytes);
  }
  /// Where the bytes of a file begin that are no message.
  static std::size_t behind_messages(const std::string& path) {
    const std::size_t at = content(path).find(message().substr(39'000));
    return at == std::string::npos ? 0 : at + 1'013;  // restart points, type and checksum
  }
};

TEST_F(DiscSafetyCopyTest, EveryBitOutsideTheMessagesIsRestored) {
  fill(*open_with_copies(dir_.store()), "vote");
  std::vector<std::string> damaged = files(dir_.store(), ".sst");
  ASSERT_GE(damaged.size(), 4U);
  const std::string current = content(dir_.store() + "/CURRENT");
  damaged.push_back(dir_.store() + "/" + current.substr(0, current.size() - 1));
  damaged.push_back(dir_.store() + "/CURRENT");
  damaged.push_back(dir_.store() + "/WARREN_STORE");
  constexpr std::size_t kPlaces = 24;  // in each file, from its first to its last byte
  for (std::size_t place = 0; place < kPlaces; ++place) {
    const std::string copy = crash_copy(dir_.store());
    for (const std::string& file : damaged) {
      const std::size_t from = behind_messages(file);
      flip(copy + file.substr(dir_.store().size()),
           from + (content(file).size() - 1 - from) * place / (kPlaces - 1));
    }
    const auto store = open_with_copies(copy);
    ASSERT_TRUE(store != nullptr && holds(*store, "vote")) << place;
  }
}

TEST_F(DiscSafetyCopyTest, ALargeTableIsRestoredBeforeItsFirstUse) {
  auto store = open_with_copies(dir_.store());
  for (std::uint64_t index = 2; index < 150; ++index)
    ASSERT_TRUE(store->write(one_entry(kQueue, index, message()), Durability::buffered));
  fill(*store, "vote");
  store.reset();
  for (const std::string& table : files(dir_.store(), ".sst"))
    if (const std::size_t size = content(table).size(); size > 4U << 20) flip(table, size - 1);
  store = open_with_copies(dir_.store());
  EXPECT_TRUE(store != nullptr && holds(*store, "vote"));
  EXPECT_TRUE(log_.has("restored"));
}

TEST_F(DiscSafetyCopyTest, VitalLogThatReplacedTheFirstOneIsRestored) {
  auto store = open_with_copies(dir_.store());
  ASSERT_TRUE(store->write(one_entry(kFirstVitalLog + 5, 1, message()), Durability::synced));
  store.reset();
  for (const std::string& table : files(dir_.store(), ".sst")) flip(table, 10);
  const auto row =
      open_with_copies(dir_.store())->get(Keyspace::log, log_key(kFirstVitalLog + 5, 1));
  EXPECT_TRUE(row && *row == message());
}

TEST_F(DiscSafetyCopyTest, EntriesThatReferToTheirBodiesAreRestored) {
  auto store = open_with_copies(dir_.store());
  ASSERT_TRUE(store->write(one_entry(kQueue, 1, message()), Durability::synced));
  store.reset();
  for (const std::string& table : files(dir_.store(), ".sst")) flip(table, behind_messages(table));
  const auto row = open_with_copies(dir_.store())->get(Keyspace::log, log_key(kQueue, 1));
  EXPECT_TRUE(row && *row == message());
}

TEST_F(DiscSafetyCopyTest, AReaderRestoresTheFileThatItNeeds) {
  const auto store = open_with_copies(dir_.store());
  fill(*store, "vote");
  ASSERT_TRUE(disc(*store).flush_all());
  const auto flip_all = [&] {
    for (const std::string& table : files(dir_.store(), ".sst"))
      flip(table, behind_messages(table) + 5);
  };
  flip_all();
  EXPECT_EQ(rows(*store, Keyspace::hard_state).size(), 1U);
  EXPECT_TRUE(holds(*store, "vote"));
  EXPECT_EQ(scrub_of(*store)->state().faults, 4U);
  EXPECT_TRUE(scrub_of(*store)->lost().empty());
}

TEST_F(DiscSafetyCopyTest, TheCopyOfAnotherTableBringsNoOtherVoteBack) {
  const std::string other = dir_.path() + "/other";
  fill(*open_with_copies(other), "vote 1");
  fill(*open_with_copies(dir_.store()), "vote 2 of a later term");
  for (const std::string& table : files(other, ".sst"))
    replace(dir_.store() + table.substr(other.size()) + ".copy", content(table + ".copy"));
  EXPECT_TRUE(holds(*open_with_copies(dir_.store()), "vote 2 of a later term"));
}

TEST_F(DiscSafetyCopyTest, ADamagedCopyChangesNothing) {
  fill(*open_with_copies(dir_.store()), "vote");
  for (const std::string& copy : files(dir_.store(), ".copy")) flip(copy, 40);
  EXPECT_TRUE(holds(*open_with_copies(dir_.store()), "vote"));
  EXPECT_FALSE(log_.has("restored"));
}

TEST_F(DiscSafetyCopyTest, CopiesHoldNoMessagesAndGoWithTheirTables) {
  {
    const auto store = open_with_copies(dir_.store());
    fill(*store, "first");
    ASSERT_TRUE(disc(*store).flush_all());
    fill(*store, "second");
    ASSERT_TRUE(disc(*store).compact_log());
  }
  for (const std::string& copy : files(dir_.store(), ".copy")) {
    EXPECT_LT(content(copy).size(), 10'000U) << copy;
    EXPECT_TRUE(std::filesystem::exists(std::filesystem::path(copy).replace_extension())) << copy;
  }
}

}  // namespace
}  // namespace warren::storage

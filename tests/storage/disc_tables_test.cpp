// What damage to table files does: no row that was not written is ever read, whoever meets it is told, and the next
// opening refuses the store, so that the node comes back as a new member.

#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

constexpr auto kMeta = Keyspace::meta;

class DiscTablesTest : public DiscTest {
 protected:
  /// All rows in one table file of the catalogue's family, none in the log.
  void make(int count) {
    auto store = must_open(dir_.store());
    for (int i = 0; i < count; ++i) {
      const std::string value(200, static_cast<char>('a' + i % 26));
      ASSERT_TRUE(store->write(one_put(kMeta, "row" + std::to_string(1000 + i), value), Durability::synced));
      wanted_["row" + std::to_string(1000 + i)] = value;
    }
    store->floors_loaded();
    ASSERT_TRUE(disc(*store).flush_all());
    store.reset();
    ASSERT_FALSE(files(dir_.store(), ".sst").empty());
  }

  /// The largest table file with one byte changed.
  std::string damaged_copy(std::size_t at) {
    std::string copy = crash_copy(dir_.store());
    const std::string table = largest(copy);
    std::string bytes = content(table);
    bytes.at(at % bytes.size()) ^= 4;
    replace(table, bytes);
    return copy;
  }
  static std::string largest(const std::string& path) {
    const auto tables = files(path, ".sst");
    return *std::max_element(tables.begin(), tables.end(), [](const auto& a, const auto& b) {
      return std::filesystem::file_size(a) < std::filesystem::file_size(b);
    });
  }

  /// Reads all rows; what is read must be what was written. Whether damage was met.
  bool meets_damage(const std::string& path) {
    auto opened = open_at(path);
    if (!opened) {
      EXPECT_EQ(opened.error().code, Errc::corruption) << opened.error().text;
      return true;
    }
    auto walk = (*opened)->scan(kMeta, "", "");
    if (!walk) {
      EXPECT_EQ(walk.error().code, Errc::corruption) << walk.error().text;
      return true;
    }
    auto at = wanted_.begin();
    for (; (*walk)->valid(); (*walk)->next(), ++at) {
      EXPECT_TRUE(at != wanted_.end() && (*walk)->key() == at->first && (*walk)->value() == at->second);
      if (at == wanted_.end()) return false;
    }
    auto ended = (*walk)->status();
    if (!ended) {
      EXPECT_EQ(ended.error().code, Errc::corruption) << ended.error().text;
      return true;
    }
    EXPECT_EQ(at, wanted_.end()) << "rows are missing, and nobody says so";
    return false;
  }

  std::map<std::string, std::string> wanted_;
};

TEST_F(DiscTablesTest, D12_AFlippedBitAnywhereIsRefusedAtTheNextOpening) {
  make(200);
  const std::size_t size = std::filesystem::file_size(largest(dir_.store()));
  int met = 0, places = 0;
  for (std::size_t at = 0; at < size; at += size / 97, ++places) {
    const std::string copy = damaged_copy(at);
    if (meets_damage(copy)) {
      ++met;
      auto again = open_at(copy);
      ASSERT_FALSE(again) << "opened again, byte " << at;
      EXPECT_EQ(again.error().code, Errc::corruption) << again.error().text;
    }
    remove(copy);
  }
  EXPECT_GT(met, places * 9 / 10);  // a few bytes are read by nobody
}

TEST_F(DiscTablesTest, D12_AMissingTableIsDamage) {
  make(50);
  const std::string copy = crash_copy(dir_.store());
  std::filesystem::remove(largest(copy));
  EXPECT_TRUE(meets_damage(copy));
  auto again = open_at(copy);
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error().code, Errc::corruption) << again.error().text;
}

/// A bit that fell over in memory or on the way is no reason to give a node's data up.
TEST_F(DiscTablesTest, WhatIsSoundOnDiscIsOpenedAgain) {
  make(50);
  const std::string copy = damaged_copy(100);
  ASSERT_TRUE(meets_damage(copy));
  replace(largest(copy), content(largest(dir_.store())));
  EXPECT_FALSE(meets_damage(copy));
  EXPECT_TRUE(log_.has("no damage found on disc"));
  EXPECT_TRUE(noted_damage(copy).empty());
}

}  // namespace
}  // namespace warren::storage

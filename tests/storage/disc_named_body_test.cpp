// A named body is stored once, however many writes bring it, and lives as long as its last user.

#include "storage/api/named_bodies.h"
#include "storage/disc/batch_encoder.h"
#include "tests/storage/disc_support.h"

namespace warren::storage {
namespace {

class DiscNamedBodyTest : public DiscTest,
                          public testing::WithParamInterface<std::tuple<std::size_t, BodyLayout>> {
 protected:
  void SetUp() override { reopen(); }
  void TearDown() override { store_.reset(); }

  void reopen() {
    store_.reset();
    store_ = must_open(dir_.store());
    disc(*store_).set_layout(std::get<1>(GetParam()));
    for (const GroupUid uid : consumed_) store_->set_floor(uid, {1, nullptr});
    store_->floors_loaded();
  }
  /// The value has a head of its own before the body, as the entry in a snapshot has.
  void write(GroupUid uid, const std::string& bytes) {
    const auto value = std::make_shared<const std::string>(std::to_string(uid) + bytes);
    const std::string_view body = std::string_view(*value).substr(value->size() - bytes.size());
    WriteBatch batch;
    batch.put_shared(Keyspace::log, log_key(uid, 1), "head ", *value,
                     with_names(value, {{kName, body}}));
    ASSERT_TRUE(store_->write(batch, Durability::synced));
  }
  void consume(GroupUid uid) {
    consumed_.push_back(uid);
    store_->set_floor(uid, {1, nullptr});
  }
  bool has(GroupUid uid, const std::string& bytes) {
    return read(*store_, Keyspace::log, log_key(uid, 1)) == "head " + std::to_string(uid) + bytes;
  }
  /// Closing waits until the files that were replaced are deleted.
  std::size_t stored_bodies() {
    EXPECT_TRUE(disc(*store_).flush_all());
    EXPECT_TRUE(disc(*store_).compact_log());
    reopen();
    std::size_t bytes = 0;
    for (const std::string& table : files(dir_.store(), ".sst"))
      bytes += std::filesystem::file_size(table);
    return bytes / body_.size();
  }

  static constexpr BodyName kName{'n'};
  const std::string body_ = incompressible(std::get<0>(GetParam()));
  std::vector<GroupUid> consumed_;
  std::unique_ptr<Store> store_;
};

TEST_P(DiscNamedBodyTest, LaterUsersKeepItAliveWhenTheFirstOnesHaveGone) {
  write(1, body_);
  write(2, body_);
  EXPECT_EQ(stored_bodies(), 1U);
  consume(1);
  write(3, body_);
  EXPECT_LT(store_->stats().bytes_written, 1'000U);
  consume(2);
  EXPECT_EQ(stored_bodies(), 1U);
  EXPECT_TRUE(has(3, body_));
  EXPECT_TRUE(disc(*store_).find_body(kName) == body_);
  consume(3);
  EXPECT_EQ(stored_bodies(), 0U);
  EXPECT_FALSE(disc(*store_).find_body(kName));
}

TEST_P(DiscNamedBodyTest, ABodyWithoutLiveUsersIsWrittenAgain) {
  write(1, body_);
  consume(1);
  write(2, body_);
  EXPECT_NE(disc(*store_).get_parts(log_key(1, 1)).value()->body,
            disc(*store_).get_parts(log_key(2, 1)).value()->body);
  EXPECT_EQ(stored_bodies(), 1U);
  EXPECT_TRUE(has(2, body_));
}

TEST_P(DiscNamedBodyTest, OtherBytesUnderTheSameNameAreStoredApart) {
  std::string other = body_;
  other.back() ^= 1;
  write(1, body_);
  write(2, other);
  EXPECT_TRUE(has(1, body_) && has(2, other));
}

INSTANTIATE_TEST_SUITE_P(WholeAndInPieces, DiscNamedBodyTest,
                         testing::Combine(testing::Values(std::size_t{50'000},
                                                          BatchEncoder::kLargeBodyBytes + 1),
                                          all_layouts()));

}  // namespace
}  // namespace warren::storage

#pragma once
// The fixture of the tests of growing tables: a store whose entries have long, random bodies.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "base/bytes.h"
#include "tests/storage/disc_support.h"

namespace warren::storage {

class GrowingTest : public DiscTest {
 protected:
  static constexpr GroupUid kQueue = 7;
  static constexpr std::size_t kBodyBytes = 100'000;
  /// A table is finished at 1 MiB.
  static constexpr std::uint64_t kPerTable = 11;

  void SetUp() override {
    options_.log_write_buffer_bytes = 512U << 10;
    options_.reclaim_interval = {};
    options_.growing_write_bytes = kLongTailBytes;
    options_.on_broken = [this](const Error&) { ++broken_; };
    reopen(dir_.store());
  }
  void TearDown() override { store_.reset(); }

  Result<std::unique_ptr<Store>> open(const std::string& path) {
    store_.reset();
    options_.path = path_ = path;
    return open_disc_store(options_, log_);
  }
  void reopen(const std::string& path) {
    store_ = open(path).value();
    allow_growing_tables(*store_);
    store_->set_floor(kQueue, {consumed_, nullptr});
    store_->floors_loaded();
  }

  static std::string body(std::uint64_t index) {
    std::mt19937_64 random(index);
    std::string bytes(kBodyBytes, '\0');
    for (std::size_t at = 0; at < kBodyBytes; at += 8) store_be(bytes.data() + at, random());
    return bytes;
  }
  void publish(std::uint64_t count) {
    for (std::uint64_t n = 0; n < count; ++n) {
      ++published_;
      ASSERT_TRUE(
          store_->write(one_entry(kQueue, published_, body(published_)), Durability::synced));
    }
  }
  void consume(std::uint64_t through) { store_->set_floor(kQueue, {consumed_ = through, nullptr}); }
  /// The unconsumed entries that cannot be read. Each must be reported as damaged.
  std::vector<std::uint64_t> damaged(const Store& store) const {
    std::vector<std::uint64_t> indexes;
    for (std::uint64_t index = consumed_ + 1; index <= published_; ++index) {
      const auto row = store.get(Keyspace::log, log_key(kQueue, index));
      EXPECT_TRUE(row ? *row == body(index) : row.error().code == Errc::corruption) << index;
      if (!row) indexes.push_back(index);
    }
    return indexes;
  }
  bool all_are_whole() const { return damaged(*store_).empty(); }

  /// The files with this extension that hold the body of an entry.
  std::vector<std::string> files_with(std::uint64_t index, const std::string& extension) const {
    std::vector<std::string> found = files(path_, extension);
    const std::string part = body(index).substr(1'000, 32);
    std::erase_if(found,
                  [&](const auto& file) { return content(file).find(part) == std::string::npos; });
    return found;
  }
  static bool eventually(const std::function<bool()>& condition) {
    for (int look = 0; look < 12'000 && !condition(); ++look)
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    return condition();
  }

  DiscOptions options_;
  std::string path_;
  std::unique_ptr<Store> store_;
  std::uint64_t published_{0}, consumed_{0};
};

}  // namespace warren::storage

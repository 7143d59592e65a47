#pragma once
// What the tests of the disc store share: opening, copies of a directory as a crash leaves it,
// damage to its files.

#include "storage/disc/disc_store_impl.h"
#include "tests/storage/store_support.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <fstream>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace warren::storage {

/// A log entry whose value is a tail, as that of a message is.
inline WriteBatch one_entry(GroupUid uid, std::uint64_t index, std::string body) {
  const auto bytes = std::make_shared<const std::string>(std::move(body));
  WriteBatch batch;
  batch.put_shared(Keyspace::log, log_key(uid, index), "", *bytes, bytes);
  return batch;
}

/// Keeps warnings and errors for a test to look at.
class RecordingLogger final : public Logger {
 public:
  bool enabled(LogLevel level, LogArea) const override { return level >= LogLevel::warning; }
  void write(LogLevel, LogArea, std::string_view line) override {
    std::lock_guard lock(mutex_);
    lines_.emplace_back(line);
  }
  bool has(std::string_view part) const {
    std::lock_guard lock(mutex_);
    return std::any_of(lines_.begin(), lines_.end(),
                       [&](const auto& line) { return line.find(part) != std::string::npos; });
  }

 private:
  mutable std::mutex mutex_;
  std::vector<std::string> lines_;
};

class DiscTest : public testing::Test {
 protected:
  Result<std::unique_ptr<Store>> open_at(const std::string& path) {
    DiscOptions options;
    options.path = path;
    options.log_write_buffer_bytes = 8u << 20;
    options.reclaim_interval = {};
    options.growing_write_bytes = kLongTailBytes;  // once the test allows growing tables
    options.on_broken = [this](const Error&) { ++broken_; };
    return open_disc_store_on(env_, options, log_);
  }
  /// Requires that it opens.
  std::unique_ptr<Store> must_open(const std::string& path) {
    auto opened = open_at(path);
    EXPECT_TRUE(opened.has_value()) << (opened ? "" : opened.error().text);
    return opened ? std::move(*opened) : nullptr;
  }
  static DiscStore& disc(Store& store) { return dynamic_cast<DiscStore&>(store); }

  /// The directory as kill -9 would leave it now. RocksDB writes, renames and deletes files in the
  /// background, so the copy is repeated if the directory has changed meanwhile.
  std::string crash_copy(const std::string& from) {
    const std::filesystem::path to = dir_.path() + "/copy" + std::to_string(++copies_);
    for (;; remove(to)) {
      std::filesystem::create_directory(to);
      const auto before = file_sizes(from);
      std::error_code vanished;
      for (const auto& [file, size] : before) std::filesystem::copy_file(file, to / file.filename(), vanished);
      if (file_sizes(from) == before) return to;
    }
  }
  /// Leaves out the files that vanish during the listing.
  static std::map<std::filesystem::path, std::uintmax_t> file_sizes(const std::string& path) {
    std::map<std::filesystem::path, std::uintmax_t> sizes;
    for (const auto& entry : std::filesystem::directory_iterator(path)) {
      std::error_code vanished;
      if (const auto size = entry.file_size(vanished); !vanished) sizes.emplace(entry.path(), size);
    }
    return sizes;
  }
  static void remove(const std::string& path) { std::filesystem::remove_all(path); }

  static std::vector<std::string> files(const std::string& path, const std::string& extension) {
    std::vector<std::string> out;
    for (const auto& entry : std::filesystem::directory_iterator(path)) {
      if (entry.path().extension() == extension) out.push_back(entry.path().string());
    }
    std::sort(out.begin(), out.end());
    return out;
  }
  static std::string content(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  static void replace(const std::string& path, const std::string& bytes) {
    std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
  }
  /// The last log file that holds anything.
  static std::string last_wal(const std::string& path) {
    std::string out;
    for (const auto& [file, size] : file_sizes(path)) {
      if (file.extension() == ".log" && size > 0) out = file;
    }
    return out;
  }

  TempDir dir_;
  RecordingLogger log_;
  rocksdb::Env* env_{nullptr};
  std::atomic<int> broken_{0};
  int copies_{0};
};

inline auto all_layouts() {
  return testing::Values(BodyLayout::log_tables, BodyLayout::body_tables, BodyLayout::growing_tables);
}

class DiscLayoutTest : public DiscTest, public testing::WithParamInterface<BodyLayout> {
 public:
  static std::string name_of(const testing::TestParamInfo<BodyLayout>& layout) {
    return std::array{"LogTables", "BodyTables", "GrowingTables"}.at(static_cast<std::size_t>(layout.param));
  }

 protected:
  static void use_layout(Store& store) { disc(store).set_layout(GetParam()); }
};

}  // namespace warren::storage

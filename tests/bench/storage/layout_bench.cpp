// Compares the ways in which RocksDB can keep a backlog: bytes written and CPU time for each byte.
// It uses RocksDB directly, with the sizes and the checksum function of the store.

#include <fmt/format.h>
#include <rocksdb/db.h>
#include <rocksdb/sst_file_writer.h>
#include <sys/resource.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/prng.h"
#include "storage/disc/rocks_options.h"

namespace warren::storage {
namespace {

constexpr std::uint64_t kQueues = 200, kBytesPerSync = 1 << 20;

void require(const rocksdb::Status& status) {
  if (status.ok()) return;
  fmt::print(stderr, "{}\n", status.ToString());
  std::_Exit(1);
}

class Backlog {
 public:
  Backlog(const std::string& path, std::string layout) : path_(path), layout_(std::move(layout)) {
    DiscOptions disc;
    disc.log_write_buffer_bytes = 16 << 20;
    auto log = column_families(disc, nullptr, nullptr, nullptr, nullptr)
                   .at(static_cast<std::size_t>(Keyspace::log))
                   .options;
    log.table_properties_collector_factories.clear();
    bodies_ = body_family_options(log, nullptr);
    log.enable_blob_files = layout_ == "blobs";
    rocksdb::DB* db = nullptr;
    require(rocksdb::DB::Open(database_options(disc, true), path,
                              {{"default", log}, {"bodies", bodies_}}, &families_, &db));
    db_.reset(db);
  }
  ~Backlog() {
    for (auto* family : families_) db_->DestroyColumnFamilyHandle(family);
  }

  /// Stores `bytes` as messages of `size`, with one sync.
  void append(std::string_view bytes, std::size_t size) {
    const bool ingests = layout_ == "ingested", is_apart = ingests || layout_ == "arrival";
    rocksdb::SstFileWriter table({}, {{}, bodies_});
    if (ingests) require(table.Open(path_ + "/incoming"));
    batch_.Clear();
    for (; bytes.size() >= size; bytes.remove_prefix(size), ++count_) {
      const std::string place = log_key(0, count_);
      const std::string_view body = bytes.substr(0, size);
      if (is_apart)
        require(ingests ? table.Put(place, body) : batch_.Put(families_[1], place, body));
      require(batch_.Put(log_key(1 + count_ % kQueues, count_ / kQueues), is_apart ? place : body));
    }
    if (ingests) {
      rocksdb::IngestExternalFileOptions moved;
      moved.move_files = true;
      moved.write_global_seqno = false;
      require(table.Finish());
      require(db_->IngestExternalFile(families_[1], {path_ + "/incoming"}, moved));
    }
    rocksdb::WriteOptions synced;
    synced.sync = true;
    require(db_->Write(synced, &batch_));
  }

  void await_compactions() {
    require(db_->Flush({}, families_));
    for (std::uint64_t running = 1; running != 0;) {
      std::this_thread::sleep_for(std::chrono::milliseconds(200));
      db_->GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &running);
    }
  }

 private:
  const std::string path_, layout_;
  rocksdb::ColumnFamilyOptions bodies_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  rocksdb::WriteBatch batch_;
  std::uint64_t count_{0};
};

struct Usage {
  double cpu_seconds, written_bytes;

  static Usage now() {
    rusage used{};
    ::getrusage(RUSAGE_SELF, &used);
    return {static_cast<double>(std::clock()) / CLOCKS_PER_SEC,
            static_cast<double>(used.ru_oublock) * 512};
  }
};

void compare_layouts(const std::string& folder, std::size_t size, std::uint64_t syncs) {
  std::string bytes(2 * kBytesPerSync, '\0');
  Prng prng(1);
  for (char& byte : bytes) byte = static_cast<char>(prng.next());
  const auto total = static_cast<double>(syncs * (kBytesPerSync - kBytesPerSync % size));
  fmt::print("| layout | bytes written for each byte | CPU s per GB |\n|---|--:|--:|\n");
  for (const char* layout : {"by-queue", "arrival", "blobs", "ingested"}) {
    const std::string path = folder + "/layout-" + layout;
    const Usage before = Usage::now();
    {
      Backlog backlog(path, layout);
      for (std::uint64_t n = 0; n < syncs; ++n)
        backlog.append(std::string_view(bytes).substr(prng.below(kBytesPerSync), kBytesPerSync),
                       size);
      backlog.await_compactions();
    }
    const Usage after = Usage::now();
    fmt::print("| {} | {:.2f} | {:.1f} |\n", layout,
               (after.written_bytes - before.written_bytes) / total,
               (after.cpu_seconds - before.cpu_seconds) / total * 1e9);
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }
}

}  // namespace
}  // namespace warren::storage

int main(int count, char** words) {
  const std::uint64_t kib = count == 4 ? std::strtoull(words[2], nullptr, 10) : 0;
  if (kib == 0 || kib > 1024) {
    std::fputs("usage: layout_bench DIR BODY_KIB TOTAL_MIB (a body has 1 to 1024 KiB)\n", stderr);
    return 64;
  }
  warren::storage::compare_layouts(words[1], kib << 10, std::strtoull(words[3], nullptr, 10));
}

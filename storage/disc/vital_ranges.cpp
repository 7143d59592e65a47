#include "storage/disc/vital_ranges.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include <filesystem>
#include <memory>
#include <utility>

#include "storage/api/scrub.h"
#include "storage/disc/bodies/body_family.h"
#include "storage/disc/table_census.h"

namespace warren::storage {
namespace {

/// Notes the ranges that are read. RocksDB has no other way to tell where a row is in a file.
class ObservedFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  ObservedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::vector<ByteRange>& reads)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), reads_(reads) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t count, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    if (!reads_.empty() && reads_.back().offset + reads_.back().size == offset) {
      reads_.back().size += count;
    } else {
      reads_.push_back({offset, count});
    }
    return target()->Read(offset, count, options, result, scratch, debug);
  }
  /// RocksDB would otherwise read ahead by itself.
  rocksdb::IOStatus Prefetch(std::uint64_t, std::size_t, const rocksdb::IOOptions&,
                             rocksdb::IODebugContext*) override {
    return rocksdb::IOStatus::OK();
  }

 private:
  std::vector<ByteRange>& reads_;
};

class ObservedFiles final : public rocksdb::FileSystemWrapper {
 public:
  explicit ObservedFiles(std::vector<ByteRange>& reads)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), reads_(reads) {}

  const char* Name() const override { return "warren.observed_files"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& name,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                                        rocksdb::IODebugContext* debug) override {
    auto status = target()->NewRandomAccessFile(name, options, result, debug);
    if (status.ok()) *result = std::make_unique<ObservedFile>(std::move(*result), reads_);
    return status;
  }

 private:
  std::vector<ByteRange>& reads_;
};

rocksdb::Options uncached_table_options(rocksdb::Env* env) {
  rocksdb::BlockBasedTableOptions format;
  format.no_block_cache = true;
  rocksdb::Options options;
  options.env = env;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(format));
  return options;
}

}  // namespace

std::optional<std::vector<ByteRange>> vital_ranges(const std::string& table, GroupUid vital_group) {
  std::error_code failed;
  const std::uint64_t size = std::filesystem::file_size(table, failed);
  std::vector<ByteRange> reads;
  const auto env = rocksdb::NewCompositeEnv(std::make_shared<ObservedFiles>(reads));
  rocksdb::SstFileReader file(uncached_table_options(env.get()));
  if (failed || !file.Open(table).ok()) return std::nullopt;
  const auto properties = file.GetTableProperties();
  if (!BodyFamily::holds_log_rows(properties->column_family_name)) {
    if (!file.VerifyChecksum().ok()) return std::nullopt;
    return std::vector<ByteRange>{{0, size}};
  }
  // One block of references stands for hundreds of messages. Every start compares the copies, so
  // only small files get this protection.
  constexpr std::uint64_t kCopiedReferenceBytes = 4 << 20;
  if (size <= kCopiedReferenceBytes &&
      properties->user_collected_properties.contains(kReferencesProperty) &&
      file.VerifyChecksum().ok())
    return std::vector<ByteRange>{{0, size}};
  std::vector<ByteRange> vital;
  for (const auto& [first, behind] :
       {std::pair(vital_group, vital_group + 1), std::pair(kFirstVitalLog, ~GroupUid{0})}) {
    reads.clear();
    const std::string end = log_key(behind, 0);
    const rocksdb::Slice bound(end);
    rocksdb::ReadOptions read;
    read.iterate_upper_bound = &bound;
    const std::unique_ptr<rocksdb::Iterator> rows(file.NewIterator(read));
    rows->Seek(log_key(first, 0));
    if (!rows->Valid()) reads.clear();
    while (rows->Valid()) rows->Next();
    if (!rows->status().ok()) return std::nullopt;
    vital.insert(vital.end(), reads.begin(), reads.end());
  }
  vital.push_back({properties->data_size, size - properties->data_size});
  return vital;
}

bool is_sound_table(const std::string& table) {
  rocksdb::SstFileReader file(uncached_table_options(rocksdb::Env::Default()));
  return file.Open(table).ok() && file.VerifyChecksum().ok();
}

}  // namespace warren::storage

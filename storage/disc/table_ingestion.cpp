#include "storage/disc/table_ingestion.h"

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "storage/disc/bodies/compression_probe.h"
#include "storage/disc/growing/table_format.h"
#include "storage/disc/open_database.h"
#include "storage/disc/table_census.h"

namespace warren::storage {
namespace {

/// RocksDB cleans up after a failed ingestion on the thread that has asked for it.
thread_local bool is_ingesting_table = false;

/// Whether a quarter of some evenly spread samples shrink.
bool is_compressible(const GrowingTables::Table& table) {
  constexpr std::uint64_t kSamples = 16;
  const std::uint64_t stride = table.bytes() / kSamples;
  std::array<char, kCompressionSampleBytes> buffer{};
  std::uint64_t shrunk = 0;
  for (std::uint64_t n = 0; n < kSamples; ++n) {
    rocksdb::Slice sample;
    const auto status = table.file->Read(n * stride + stride / 2, buffer.size(), {}, &sample,
                                         buffer.data(), nullptr);
    shrunk += status.ok() && sample_shrinks(sample.ToStringView()) ? 1 : 0;
  }
  return shrunk * 4 >= kSamples;
}

TableOwner owner_of(OpenDatabase& open, const GrowingTables::Table& table,
                    std::span<const GrownBody> bodies) {
  std::vector<std::pair<SharedBody, std::uint64_t>> sizes;
  for (const GrownBody& body : bodies) sizes.emplace_back(body.users(), body.size);
  TableOwner owner{BodyFamily::kName, open.bodies.handle()->GetID(),
                   census_of_bodies(*open.floors, *open.body_users, sizes)};
  if (is_compressible(table)) owner.properties[kCompressibleProperty] = "1";
  return owner;
}

/// `bodies` are those of the table that get into its index. RocksDB syncs the file.
rocksdb::Status complete_and_ingest(OpenDatabase& open, const GrowingTables::Table& table,
                                    std::span<const GrownBody> bodies) {
  rocksdb::FileSystem& files = open.growing->files();
  const std::string path = open.growing->path_of(table);
  const std::string end = table_end(bodies, table.bytes(), owner_of(open, table, bodies));
  std::unique_ptr<rocksdb::FSWritableFile> file;
  rocksdb::Status status = files.ReopenWritableFile(path, {}, &file, nullptr);
  if (status.ok()) status = file->Truncate(table.bytes(), {}, nullptr);
  if (status.ok()) status = file->Append(end, {}, nullptr);
  if (status.ok()) status = file->Close({}, nullptr);
  if (!status.ok()) return status;
  // RocksDB deletes the name that it is given. Without hard links, it copies the file.
  const std::string link = path + ".link";
  rocksdb::IngestExternalFileOptions how;
  how.move_files = files.LinkFile(path, link, {}, nullptr).ok();
  how.write_global_seqno = false;
  is_ingesting_table = true;
  status = open.db->IngestExternalFile(open.bodies.handle(), {how.move_files ? link : path}, how);
  is_ingesting_table = false;
  if (!status.ok()) (void)files.DeleteFile(link, {}, nullptr);
  return status;
}

class TableKeepingFiles final : public rocksdb::FileSystemWrapper {
 public:
  TableKeepingFiles(const std::shared_ptr<rocksdb::FileSystem>& base, const Health& health)
      : FileSystemWrapper(base), health_(health) {}

  const char* Name() const override { return "warren.table_keeping_files"; }
  rocksdb::IOStatus DeleteFile(const std::string& name, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (is_ingesting_table && health_.has_failed() && name.ends_with(".sst"))
      return rocksdb::IOStatus::OK();
    return target()->DeleteFile(name, options, debug);
  }

 private:
  const Health& health_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_tables_kept_after_failure(
    const std::shared_ptr<rocksdb::FileSystem>& files, const Health& health) {
  return std::make_shared<TableKeepingFiles>(files, health);
}

/// RocksDB reads the first and the last block, and 7.8 aborts the process if the last one is
/// damaged. A scrub or a reader finds damage to the other blocks.
rocksdb::Status ingest_table(OpenDatabase& open, const GrowingTables::Table& table) {
  const auto check = [&table](const GrownBody& body) {
    SplitBytes row;
    return read_grown_body(*table.file, body, row);
  };
  if (check(table.bodies.front()).ok() && check(table.bodies.back()).ok())
    return complete_and_ingest(open, table, table.bodies);
  std::vector<GrownBody> intact;
  std::vector<std::uint64_t> damaged;
  for (const GrownBody& body : table.bodies) {
    auto status = check(body);
    if (status.ok())
      intact.push_back(body);
    else if (status.IsCorruption())
      damaged.push_back(body.number);
    else
      return status;
  }
  if (const auto noted = open.scrub->lose_bodies(damaged); !noted)
    return rocksdb::Status::Corruption(noted.error().text);
  return intact.empty() ? rocksdb::Status::OK() : complete_and_ingest(open, table, intact);
}

}  // namespace warren::storage

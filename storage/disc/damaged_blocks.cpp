#include "storage/disc/damaged_blocks.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <rocksdb/cache.h>
#include <rocksdb/file_system.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <utility>

#include "base/crc32c.h"
#include "storage/disc/growing/table_format.h"
#include "storage/disc/lost_ranges.h"
#include "storage/disc/table_census.h"
#include "storage/disc/watch.h"

namespace warren::storage {
namespace {

constexpr std::size_t kBlockTrailerBytes = 5;
constexpr std::size_t kDamagedBlocksMax = 512;  // in one file
constexpr std::size_t kEmptiedBlocksCacheBytes = 32U << 20;
constexpr std::size_t kKeptBlocksMax = 64;
constexpr const char* kKeptBlockExtension = ".block";

constexpr std::uint64_t kHashedBlockBytesMax = 64U << 10;  // RocksDB's limit

void put_little_endian(std::string& to, std::uint64_t value, int bytes) {
  for (int i = 0; i < bytes; ++i) to.push_back(static_cast<char>(value >> (8 * i)));
}

/// Builds an empty block of the given size. Such a block holds only restart points of four bytes
/// each, so it is padded with a hash index whose buckets all mark a collision.
std::string hashed_empty_block(std::uint64_t size) {
  constexpr char kCollision = '\xfe';
  constexpr std::uint32_t kOneRestartAndHashIndex = 0x8000'0001;
  const std::uint64_t buckets = size - 10;
  std::string bytes(4, '\0');
  bytes.append(buckets, kCollision);
  put_little_endian(bytes, buckets, 2);
  put_little_endian(bytes, kOneRestartAndHashIndex, 4);
  bytes.push_back(static_cast<char>(rocksdb::kNoCompression));
  return bytes;
}

/// A larger block is LZ4 that unpacks to restart points: a run of zeros as literals, a short match
/// that makes the length a multiple of four, and last literals with the number of points.
std::string packed_empty_block(std::uint64_t size) {
  constexpr std::uint64_t kFixedBytes = 25;  // length, tokens, offset, 15 literals, a length byte
  const std::uint64_t last = (size - kFixedBytes - 12) % 256 == 255 ? 13 : 12;
  const std::uint64_t more = size - kFixedBytes - last;
  const std::uint64_t zeros = 15 + more / 256 * 255 + more % 256;
  const std::uint64_t match = 8 - (zeros + last) % 4;
  const std::uint64_t unpacked = zeros + match + last;
  std::string bytes;
  for (int i = 0; i < 5; ++i)
    bytes.push_back(static_cast<char>((unpacked >> (7 * i) & 0x7f) | (i < 4 ? 0x80 : 0)));
  bytes.push_back(static_cast<char>(0xf0 | (match - 4)));
  bytes.append(more / 256, '\xff');
  bytes.push_back(static_cast<char>(more % 256));
  bytes.append(zeros, '\0');
  put_little_endian(bytes, 1, 2);
  bytes.push_back(static_cast<char>(last << 4));
  bytes.append(last - 4, '\0');
  put_little_endian(bytes, unpacked / 4 - 1, 4);
  bytes.push_back(static_cast<char>(rocksdb::kLZ4Compression));
  return bytes;
}

/// Builds an empty block, followed by the compression type and the masked CRC-32C. Plain zeros
/// would be simpler, but RocksDB 7.8 crashes when it looks up a key in a block without restart
/// points.
std::string empty_block_bytes(std::uint64_t size) {
  std::string bytes =
      size <= kHashedBlockBytesMax ? hashed_empty_block(size) : packed_empty_block(size);
  put_little_endian(bytes, masked_crc(crc32c(0, bytes)), 4);
  return bytes;
}

bool can_be_emptied(const DamagedBlock& block, const rocksdb::TableProperties& table) {
  constexpr std::uint64_t kSmallest = 16;
  return block.size >= kSmallest && block.offset + block.size <= table.data_size &&
         (block.size <= kHashedBlockBytesMax || table.compression_name == "LZ4");
}

using BlockPatches = std::vector<std::pair<std::uint64_t, std::string>>;  // offset, bytes

/// Shows a file as it will be when the blocks are empty.
class PatchedFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  PatchedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, const BlockPatches& patches)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), patches_(patches) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t count, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    auto status = target()->Read(offset, count, options, result, scratch, debug);
    if (!status.ok() || result->data() != scratch) return status;
    for (const auto& [at, bytes] : patches_) {
      const std::uint64_t from = std::max(offset, at);
      const std::uint64_t to = std::min(offset + result->size(), at + bytes.size());
      if (from < to) std::memcpy(scratch + (from - offset), bytes.data() + (from - at), to - from);
    }
    return status;
  }

 private:
  const BlockPatches& patches_;
};

class PatchedFiles final : public rocksdb::FileSystemWrapper {
 public:
  PatchedFiles(const std::shared_ptr<rocksdb::FileSystem>& base, const BlockPatches& patches)
      : FileSystemWrapper(base), patches_(patches) {}

  const char* Name() const override { return "warren.patched_files"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& name,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* result,
                                        rocksdb::IODebugContext* debug) override {
    auto status = target()->NewRandomAccessFile(name, options, result, debug);
    if (status.ok()) *result = std::make_unique<PatchedFile>(std::move(*result), patches_);
    return status;
  }

 private:
  const BlockPatches& patches_;
};

/// The gaps between readable keys also span indexes that no log has reached yet. The census says
/// which entries the file has.
Result<std::vector<LostRows>> entries_in_gaps(const std::vector<LostRows>& gaps,
                                              const rocksdb::TableProperties& table) {
  const auto at = table.user_collected_properties.find(kCensusProperty);
  const auto census =
      at == table.user_collected_properties.end() ? std::nullopt : decode_census(at->second);
  if (!census) return make_error(Errc::corruption, "a damaged table does not list its groups");
  std::vector<LostRows> lost;
  for (const LostRows& gap : gaps) {
    for (const GroupRows& group : *census) {
      LostRows rows{gap.space, std::max(gap.from, log_key(group.uid, group.first)),
                    std::min(gap.to, log_key(group.uid, group.last + 1))};
      if (rows.from < rows.to) lost.push_back(std::move(rows));
    }
  }
  return lost;
}

Error unreadable_table(const std::string& path, const rocksdb::Status& status) {
  return make_error(is_damage(status) ? Errc::corruption : Errc::io,
                    "the table file " + path + " cannot be read: " + status.ToString());
}

void keep_block(const std::string& directory, const DamagedBlock& block, int fd) {
  std::error_code ignored;
  std::size_t kept = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory, ignored))
    kept += entry.path().extension() == kKeptBlockExtension ? 1 : 0;
  std::string bytes(block.size + kBlockTrailerBytes, '\0');
  if (kept >= kKeptBlocksMax ||
      ::pread(fd, bytes.data(), bytes.size(), static_cast<off_t>(block.offset)) < 0)
    return;
  const std::string table = std::filesystem::path(block.file).stem().string();
  std::ofstream(
      fmt::format("{}/damaged-{}-{}{}", directory, table, block.offset, kKeptBlockExtension),
      std::ios::binary)
      << bytes;
}

}  // namespace

/// RocksDB names the block only in the text: "block checksum mismatch: ... in DIR/FILE offset N
/// size N". find_damaged_blocks() verifies the numbers by reading past the block.
std::optional<DamagedBlock> damaged_block_of(const rocksdb::Status& status) {
  const std::string text = status.ToString();
  const std::size_t slash = text.rfind('/');
  if (!status.IsCorruption() || text.find("block checksum mismatch") == std::string::npos ||
      slash == std::string::npos)
    return std::nullopt;
  std::istringstream in(text.substr(slash + 1));
  DamagedBlock block;
  std::string offset_word;
  std::string size_word;
  in >> block.file >> offset_word >> block.offset >> size_word >> block.size;
  if (!in || offset_word != "offset" || size_word != "size") return std::nullopt;
  return block;
}

Result<TableDamage> find_damaged_blocks(rocksdb::Env& env, const rocksdb::LiveFileMetaData& table,
                                        Keyspace space, const ReadPace& pace) {
  const std::string path = table.directory + "/" + table.relative_filename;
  BlockPatches patches;
  const auto patched =
      rocksdb::NewCompositeEnv(std::make_shared<PatchedFiles>(env.GetFileSystem(), patches));
  rocksdb::BlockBasedTableOptions format;
  // Each damaged block in a row makes the walk pass the emptied ones before it again.
  format.block_cache = rocksdb::NewLRUCache(kEmptiedBlocksCacheBytes, 0);
  rocksdb::Options options;
  options.env = patched.get();
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(format));
  rocksdb::SstFileReader file(options);
  if (const auto status = file.Open(path); !status.ok()) return unreadable_table(path, status);
  const auto properties = file.GetTableProperties();

  TableDamage damage;
  std::string next = table.smallestkey;  // all keys before it have been read
  bool in_gap = false;
  for (;;) {
    rocksdb::ReadOptions read;
    read.fill_cache = in_gap;
    const std::unique_ptr<rocksdb::Iterator> rows(file.NewIterator(read));
    for (rows->Seek(next); rows->Valid(); rows->Next()) {
      if (std::exchange(in_gap, false)) damage.rows.back().to = rows->key().ToString();
      next = key_behind(space, rows->key().ToStringView());
      if (!pace(rows->key().size() + rows->value().size()))
        return make_error(Errc::cancelled, "the store closes");
    }
    if (rows->status().ok()) break;
    const auto block = damaged_block_of(rows->status());
    if (!block || patches.size() >= kDamagedBlocksMax || !can_be_emptied(*block, *properties) ||
        (!patches.empty() && block->offset <= patches.back().first))
      return unreadable_table(path, rows->status());
    patches.emplace_back(block->offset, empty_block_bytes(block->size));
    damage.blocks.push_back(*block);
    if (!std::exchange(in_gap, true))
      damage.rows.push_back({space, next, key_behind(space, table.largestkey)});
  }
  if (space != Keyspace::log || damage.rows.empty()) return damage;
  auto entries = entries_in_gaps(damage.rows, *properties);
  if (!entries) return entries.error();
  damage.rows = std::move(*entries);
  return damage;
}

Result<void> empty_blocks(const std::string& directory, const std::vector<DamagedBlock>& blocks) {
  const std::string path = directory + "/" + blocks.front().file;
  const int fd = ::open(path.c_str(), O_RDWR | O_CLOEXEC);
  if (fd < 0 && errno == ENOENT) return {};  // a compaction had no need to read the blocks
  if (fd < 0) return make_error(Errc::io, "cannot open " + path + ": " + std::strerror(errno));
  const auto empty = [&](const DamagedBlock& block) {
    keep_block(directory, block, fd);
    const std::string bytes = empty_block_bytes(block.size);
    return ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(block.offset)) ==
           std::ssize(bytes);
  };
  const bool written = std::ranges::all_of(blocks, empty) && ::fsync(fd) == 0;
  const int error = errno;
  ::close(fd);
  if (!written) return make_error(Errc::io, "cannot write " + path + ": " + std::strerror(error));
  return {};
}

}  // namespace warren::storage

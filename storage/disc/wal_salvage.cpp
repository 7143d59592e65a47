#include "storage/disc/wal_salvage.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/varint.h"
#include "storage/disc/batch_stamp.h"
#include "storage/disc/growing/grown_body.h"
#include "storage/disc/log_files.h"
#include "storage/disc/log_secret.h"
#include "storage/disc/wal_format.h"

namespace warren::storage {
namespace {

std::uint64_t little_endian_of(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t i = bytes.size(); i-- > 0;)
    value = value << 8 | static_cast<unsigned char>(bytes[i]);
  return value;
}

/// The joined fragments of one batch.
struct FoundBatch {
  std::string bytes;
  std::vector<std::pair<std::size_t, std::size_t>> damaged;  ///< the ranges that failed a checksum
  std::size_t end{0};                                        ///< in the file

  bool is_damaged(std::size_t from, std::size_t to) const {
    return std::ranges::any_of(
        damaged, [&](const auto& range) { return from < range.second && range.first < to; });
  }
};

/// The length in the header of a damaged fragment is believed here. rows_of_batch() checks it.
std::optional<FoundBatch> batch_at(std::string_view file, std::size_t at) {
  FoundBatch batch;
  for (bool first = true;; first = false) {
    at = skip_filler(at);
    if (at + kHeader > file.size()) return std::nullopt;
    const std::size_t block_end = std::min(file.size(), (at / kBlock + 1) * kBlock);
    const std::size_t length = little_endian_of(file.substr(at + 4, 2));
    const auto type = static_cast<unsigned char>(file[at + kHeader - 1]);
    batch.end = at + kHeader + length;
    if (batch.end > block_end) return std::nullopt;
    if (!fragment_at(file, at))
      batch.damaged.emplace_back(batch.bytes.size(), batch.bytes.size() + length);
    else if (first != (type == kFull || type == kFirst))
      return std::nullopt;
    batch.bytes.append(file.substr(at + kHeader, length));
    if (type == kFull || type == kLast || batch.end < block_end) return batch;
    at = batch.end;
  }
}

struct BatchRow {
  LoggedRow row;
  bool damaged{false};
};

/// Returns nothing unless the records fill the batch exactly, and are as many as its header says.
/// Source: RocksDB's WriteBatch. The keyspaces are its column families 1 to 4, and 5 holds bodies.
std::optional<std::vector<BatchRow>> rows_of_batch(const FoundBatch& batch) {
  constexpr std::uint8_t kErase = 0, kPut = 1, kLogData = 3, kFamilyErase = 4, kFamilyPut = 5;
  constexpr std::uint32_t kBodies = kKeyspaceCount + 1;
  ByteReader in(batch.bytes);
  const auto offset = [&] { return batch.bytes.size() - in.remaining(); };
  const std::uint64_t sequence = little_endian_of(in.bytes(8));
  const std::uint64_t count = little_endian_of(in.bytes(4));
  std::vector<BatchRow> rows;
  std::uint64_t seen = 0;
  while (in.ok() && !in.at_end()) {
    const std::size_t from = offset();
    const std::uint8_t tag = in.u8();
    const bool has_family = tag == kFamilyErase || tag == kFamilyPut;
    if (!has_family && tag != kErase && tag != kPut && tag != kLogData) return std::nullopt;
    const std::uint64_t family = has_family ? take_varint(in) : 0;
    if (family > kBodies) return std::nullopt;
    LoggedRow row;
    row.key = in.bytes(take_varint(in));
    if (tag == kLogData) continue;
    row.erase = tag == kErase || tag == kFamilyErase;
    if (!row.erase) row.value = in.bytes(take_varint(in));
    row.sequence = sequence + seen++;
    const bool is_damaged = batch.is_damaged(from, offset());
    // Of the store's own rows, only the places of bodies are needed.
    if (family == 0 && (is_damaged || !decode_place_key(row.key))) continue;
    row.space =
        family == 0 || family == kBodies ? Keyspace::log : static_cast<Keyspace>(family - 1);
    rows.push_back({row, is_damaged});
  }
  if (!in.ok() || seen != count) return std::nullopt;
  return rows;
}

class WalSalvage {
 public:
  WalSalvage(const std::function<void(const LoggedRow&)>& visit, StoreDamage& damage)
      : visit_(visit), damage_(damage) {}

  Result<void> read_file(const std::string& path, const std::optional<LogSecret>& secret) {
    MappedFile mapped;
    if (auto opened = mapped.open(path); !opened) return opened;
    const std::string_view file = mapped.bytes();
    const std::uint64_t base = read_base(path);
    for (std::size_t at = 0; at + kHeader <= file.size(); at = skip_filler(at)) {
      const bool begins = may_begin_batch(file, at) && fragment_at(file, at).has_value();
      const auto batch = begins ? batch_at(file, at) : std::nullopt;
      const std::uint64_t number = batch ? number_of(*batch, secret) : 0;
      if (number > std::max(base, last_)) {
        take(*batch, number, path, at);
        at = batch->end;
        continue;
      }
      if (!gap_ || (at == 0 && !gap_->batch)) gap_ = Gap{path, at, damaged_batch_at(file, at)};
      ++at;
    }
    return {};
  }

 private:
  /// The first bytes after the last intact batch. Only a later batch shows whether they were a
  /// batch, or what was left of the file's earlier use.
  struct Gap {
    std::string path;
    std::size_t offset{0};
    std::optional<FoundBatch> batch;
  };

  /// Returns 0 unless the batch is intact, and this store has written it.
  static std::uint64_t number_of(const FoundBatch& batch, const std::optional<LogSecret>& secret) {
    if (!batch.damaged.empty() || (secret && !secret->is_in(batch.bytes))) return 0;
    const auto stamp = BatchStamp::decode(batch.bytes);
    return stamp && (!stamp->sealed || is_whole(batch.bytes)) ? stamp->number : 0;
  }

  static std::optional<FoundBatch> damaged_batch_at(std::string_view file, std::size_t at) {
    auto batch = batch_at(file, at);
    if (!batch || batch->damaged.empty() || !rows_of_batch(*batch)) return std::nullopt;
    return batch;
  }

  void take(const FoundBatch& batch, std::uint64_t number, const std::string& path,
            std::size_t at) {
    if (last_ == 0 ? gap_.has_value() : number != last_ + 1) {
      const Gap gap = gap_ ? std::move(*gap_) : Gap{path, at, std::nullopt};
      if (gap.batch && (last_ == 0 ? skip_filler(gap.batch->end) == at : number == last_ + 2))
        take_damaged(*gap.batch);
      else
        damage_.unidentified = true;
      damage_.notes.push_back(
          fmt::format("the write-ahead log is damaged in {} at offset {}{}", gap.path, gap.offset,
                      last_ == 0 ? "" : fmt::format("; writes affected: {}", number - last_ - 1)));
    }
    gap_.reset();
    last_ = number;
    const auto rows = rows_of_batch(batch);
    if (!rows) {
      damage_.unidentified = true;
      return;
    }
    for (const BatchRow& one : *rows) visit_(one.row);
  }

  void take_damaged(const FoundBatch& batch) {
    for (BatchRow& one : rows_of_batch(batch).value_or(std::vector<BatchRow>())) {
      one.row.sequence = std::numeric_limits<std::uint64_t>::max();
      if (one.damaged || one.row.space == Keyspace::queue_state)
        damage_.keys.emplace_back(one.row.space, one.row.key);
      else if (one.row.space == Keyspace::log)
        visit_(one.row);
    }
  }

  const std::function<void(const LoggedRow&)>& visit_;
  StoreDamage& damage_;
  std::uint64_t last_{0};  ///< the number of the last intact batch
  std::optional<Gap> gap_;
};

}  // namespace

Result<void> salvage_wal(const std::string& directory,
                         const std::function<void(const LoggedRow&)>& visit, StoreDamage& damage) {
  const auto files = wal_files(directory);
  if (!files) return files.error();
  const auto secret = LogSecret::read(directory);
  WalSalvage salvage(visit, damage);
  for (const auto& [number, path] : *files) {
    const bool has_secret = secret && number > secret->last_older_file;
    if (auto read = salvage.read_file(path, has_secret ? secret : std::nullopt); !read) return read;
  }
  return {};
}

}  // namespace warren::storage

#include "storage/disc/lost_ranges.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <iterator>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/plumbing/durable_file.h"

namespace warren::storage {
namespace {

constexpr const char* kLostRowsFile = "LOST_ROWS";
constexpr std::uint8_t kLostRowsVersion = 1;

}  // namespace

std::string key_behind(Keyspace space, std::string_view key) {
  if (space != Keyspace::log || key.size() != 16) return std::string(key) + '\0';
  return log_key(load_be<GroupUid>(key.data()), load_be<std::uint64_t>(key.data() + 8) + 1);
}

Result<void> LostRanges::load() {
  const std::string path = directory_ + "/" + kLostRowsFile;
  if (::access(path.c_str(), F_OK) != 0 && errno == ENOENT) return {};
  std::ifstream file(path, std::ios::binary);
  if (!file) return make_error(Errc::io, "cannot read " + path);
  const std::string bytes(std::istreambuf_iterator<char>(file), {});
  ByteReader in(bytes);
  const std::uint32_t check = in.u32();
  if (!in.ok() || check != crc32c(0, std::string_view(bytes).substr(sizeof check)))
    return make_error(Errc::corruption, "the file " + path + " is damaged");
  if (in.u8() != kLostRowsVersion)
    return make_error(Errc::unsupported, "the file " + path + " was written by a later release");
  const std::lock_guard lock(mutex_);
  while (in.ok() && !in.at_end())
    ranges_.push_back(
        {static_cast<Keyspace>(in.u8()), std::string(in.str32()), std::string(in.str32())});
  empty_ = ranges_.empty();
  additions_ += ranges_.size();
  return {};
}

Result<void> LostRanges::save(const std::vector<LostRows>& ranges) const {
  std::string body;
  ByteWriter out(body);
  out.u8(kLostRowsVersion);
  for (const LostRows& rows : ranges) {
    out.u8(static_cast<std::uint8_t>(rows.space));
    out.str32(rows.from);
    out.str32(rows.to);
  }
  std::string bytes;
  ByteWriter(bytes).u32(crc32c(0, body));
  return replace_file(directory_ + "/" + kLostRowsFile, bytes + body, 0640);
}

Result<void> LostRanges::add(const std::vector<LostRows>& ranges) {
  const std::lock_guard change(change_mutex_);
  std::vector<LostRows> next = all();
  for (const LostRows& rows : ranges)
    if (std::ranges::find(next, rows) == next.end()) next.push_back(rows);
  if (next.size() > kRangesMax) return make_error(Errc::exhausted, "too many rows are damaged");
  if (auto saved = save(next); !saved) return saved;
  const std::lock_guard lock(mutex_);
  ranges_ = std::move(next);
  empty_ = ranges_.empty();
  ++additions_;
  return {};
}

/// Changes only the ranges in memory. The file is updated with the next change.
void LostRanges::forget_log(GroupUid uid) {
  if (empty()) return;
  const std::lock_guard lock(mutex_);
  std::erase_if(ranges_, [uid](const LostRows& rows) {
    return rows.space == Keyspace::log && load_be<GroupUid>(rows.from.data()) == uid;
  });
  empty_ = ranges_.empty();
}

void LostRanges::forget(const std::vector<LostRows>& ranges) {
  const std::lock_guard change(change_mutex_);
  {
    const std::lock_guard lock(mutex_);
    for (const LostRows& rows : ranges) std::erase(ranges_, rows);
    empty_ = ranges_.empty();
  }
  (void)save(all());  // see the invariant
}

bool LostRanges::overlaps(Keyspace space, std::string_view from, std::string_view to) const {
  if (empty() || (!to.empty() && to <= from)) return false;
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(ranges_, [&](const LostRows& rows) {
    return rows.space == space && from < rows.to && (to.empty() || rows.from < to);
  });
}

bool LostRanges::contains(Keyspace space, std::string_view key) const {
  return !empty() && overlaps(space, key, key_behind(space, key));
}

bool LostRanges::replaced_by(const WriteBatch& batch) const {
  return !empty() && std::ranges::any_of(batch.ops(), [this](const WriteBatch::Op& op) {
    return op.space == Keyspace::log && contains(op.space, op.key);
  });
}

void LostRanges::note_replaced(const WriteBatch& batch) {
  const std::lock_guard change(change_mutex_);
  {
    const std::lock_guard lock(mutex_);
    for (const WriteBatch::Op& op : batch.ops()) {
      if (op.space != Keyspace::log) continue;
      std::vector<LostRows> behind;
      for (LostRows& rows : ranges_) {
        if (rows.space != op.space || op.key < rows.from || op.key >= rows.to) continue;
        behind.push_back({op.space, key_behind(op.space, op.key), std::exchange(rows.to, op.key)});
      }
      std::ranges::move(behind, std::back_inserter(ranges_));
      std::erase_if(ranges_, [](const LostRows& rows) { return rows.to <= rows.from; });
    }
    empty_ = ranges_.empty();
  }
  (void)save(all());  // see the invariant
}

std::vector<LostRows> LostRanges::all() const {
  const std::lock_guard lock(mutex_);
  return ranges_;
}

}  // namespace warren::storage

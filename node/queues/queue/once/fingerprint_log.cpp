#include "node/queues/queue/once/fingerprint_log.h"

#include <algorithm>

#include "base/varint.h"

namespace warren::broker {
namespace {

constexpr std::uint8_t kFingerprintsVersion = 1;

std::string fingerprint_row_key(std::uint64_t row) {
  std::string key(1, FingerprintLog::kRowPrefix);
  ByteWriter(key).u64(row);
  return key;
}

}  // namespace

/// The times ascend, unless a clock was set back. A bisection then errs by that much.
std::size_t FingerprintLog::count_before(Millis time) const {
  if (!all_) return 0;
  const auto& entries = all_->entries;
  std::size_t low = 0, high = entries.size();
  while (low < high) {
    const std::size_t middle = low + (high - low) / 2;
    if (entries[middle].at < time)
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

void FingerprintLog::touch(std::uint64_t first, std::uint64_t end) {
  for (std::uint64_t row = first / kEntriesPerRow; row * kEntriesPerRow < end; ++row)
    all_->changed_rows.insert(row);
}

void FingerprintLog::add(std::span<const codec::Fingerprint> fingerprints) {
  if (fingerprints.empty()) return;
  if (!all_) all_ = std::make_unique<All>();
  const std::uint64_t end = all_->first + size();
  touch(end, end + fingerprints.size());
  all_->entries.insert(all_->entries.end(), fingerprints.begin(), fingerprints.end());
}

/// The numbers begin at 0 again when none is left, because a restored copy cannot know them.
Result<void> FingerprintLog::replay_forget(std::string_view record) {
  const auto wanted = codec::decode_forget(record);
  if (!wanted) return wanted.error();
  const std::size_t count = std::min<std::uint64_t>(*wanted, size());
  if (count == 0) return {};
  touch(all_->first, all_->first + count);
  all_->entries.erase(all_->entries.begin(),
                      all_->entries.begin() + static_cast<std::ptrdiff_t>(count));
  all_->first = all_->entries.empty() ? 0 : all_->first + count;
  return {};
}

std::optional<std::string> FingerprintLog::encode_row(std::uint64_t row) const {
  const std::uint64_t first = std::max(all_->first, row * kEntriesPerRow);
  const std::uint64_t end = std::min(all_->first + size(), (row + 1) * kEntriesPerRow);
  if (first >= end) return std::nullopt;
  std::string out(1, static_cast<char>(kFingerprintsVersion));
  put_varint(out, first);
  const auto begin = all_->entries.begin() + static_cast<std::ptrdiff_t>(first - all_->first);
  codec::put_fingerprints(out,
                          std::vector(begin, begin + static_cast<std::ptrdiff_t>(end - first)));
  return out;
}

void FingerprintLog::add_changed_rows(Rows& rows) {
  if (!all_) return;
  for (const std::uint64_t row : std::exchange(all_->changed_rows, {}))
    rows.emplace_back(fingerprint_row_key(row), encode_row(row));
  if (size() == 0) all_.reset();
}

void FingerprintLog::add_all_rows(std::vector<std::pair<std::string, std::string>>& rows) const {
  if (size() == 0) return;
  for (std::uint64_t row = all_->first / kEntriesPerRow; auto value = encode_row(row); ++row)
    rows.emplace_back(fingerprint_row_key(row), std::move(*value));
}

Result<void> FingerprintLog::restore(std::string_view row) {
  ByteReader in(row);
  if (in.u8() != kFingerprintsVersion)
    return make_error(Errc::unsupported, "queue checkpoint: fingerprints of an unknown version");
  const std::uint64_t first = take_varint(in);
  const std::vector<codec::Fingerprint> entries = codec::take_fingerprints(in);
  if (!all_) all_ = std::make_unique<All>(All{{}, first, {}});
  if (!in.ok() || !in.at_end() || entries.empty() || first != all_->first + size())
    return make_error(Errc::corruption, "queue checkpoint: damaged row of fingerprints");
  all_->entries.insert(all_->entries.end(), entries.begin(), entries.end());
  return {};
}

}  // namespace warren::broker

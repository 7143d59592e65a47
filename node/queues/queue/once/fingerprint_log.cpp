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
  return all_->blanks + low;
}

/// The rows stay as they are, because a fingerprint that a restart brings back does no harm.
void FingerprintLog::blank_oldest(std::size_t count) {
  auto& entries = all_->entries;
  entries.erase(entries.begin(), entries.begin() + static_cast<std::ptrdiff_t>(count));
  all_->blanks += count;
}

/// A copy leaves as much of the account to the others as it takes. It gives up at most twice what
/// it has added, which bounds the work.
void FingerprintLog::fit_into_account(std::size_t added) {
  if (account_ == nullptr) return;
  const std::size_t allowed = (account_->room() + all_->charge.bytes()) / 2;
  if (added != 0 && memory_bytes() > allowed)
    blank_oldest(std::min({(memory_bytes() - allowed) / sizeof(codec::Fingerprint) + 1, 2 * added,
                           all_->entries.size() - 1}));
  all_->charge.set(*account_, memory_bytes());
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
  fit_into_account(fingerprints.size());
}

/// The numbers begin at 0 again when none is left, because a restored copy cannot know them.
Result<void> FingerprintLog::replay_forget(std::string_view record) {
  const auto wanted = codec::decode_forget(record);
  if (!wanted) return wanted.error();
  const std::size_t count = std::min<std::uint64_t>(*wanted, size());
  if (count == 0) return {};
  touch(all_->first, all_->first + count);
  blank_oldest(count - std::min(count, all_->blanks));
  all_->blanks -= count;
  all_->first = size() == 0 ? 0 : all_->first + count;
  fit_into_account(0);
  return {};
}

std::optional<std::string> FingerprintLog::encode_row(std::uint64_t row) const {
  const std::uint64_t first = std::max(all_->first, row * kEntriesPerRow);
  const std::uint64_t end = std::min(all_->first + size(), (row + 1) * kEntriesPerRow);
  if (first >= end) return std::nullopt;
  std::string out(1, static_cast<char>(kFingerprintsVersion));
  put_varint(out, first);
  std::vector<codec::Fingerprint> entries;
  entries.reserve(end - first);
  for (std::uint64_t n = first; n < end; ++n) entries.push_back(at(n - all_->first));
  codec::put_fingerprints(out, entries);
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
  if (!all_) {
    all_ = std::make_unique<All>();
    all_->first = first;
  }
  if (!in.ok() || !in.at_end() || entries.empty() || first != all_->first + size())
    return make_error(Errc::corruption, "queue checkpoint: damaged row of fingerprints");
  for (const codec::Fingerprint& entry : entries) {
    all_->entries.push_back(entry);
    if (entry.at == 0) blank_oldest(all_->entries.size());
  }
  if (!all_->entries.empty()) fit_into_account(entries.size());
  return {};
}

}  // namespace warren::broker

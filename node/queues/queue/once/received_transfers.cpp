#include "node/queues/queue/once/received_transfers.h"

#include <algorithm>
#include <iterator>

#include "base/plumbing/hashes.h"
#include "base/varint.h"
#include "node/queues/queue/once/link_source.h"

namespace warren::broker {
namespace {

constexpr std::uint8_t kReceiptsVersion = 1;
/// A receipt of release 0.8.0 drops the lowest ranges beyond this number, in every copy alike.
constexpr std::size_t kRangesOfOldReceipts = 32'768;
constexpr std::size_t kForgottenAtOnce = 8;

}  // namespace

bool ReceivedTransfers::contains(metadata::QueueUid source, TransferId id) const {
  const auto found = (*numbers_).find({source, id.tenure});
  return found != numbers_.end() && found->second.contains(id.number);
}

bool ReceivedTransfers::may_have_forgotten(const PublishBatch& batch,
                                           const TransferHost& host) const {
  if (!batch.terms || !batch.terms->transfer) return false;
  const Transfer& transfer = *batch.terms->transfer;
  const auto& all = *numbers_;
  if (transfer.oldest_tenure == 0 || all.contains({transfer.source, transfer.tenure})) return false;
  const auto later = std::distance(all.lower_bound({transfer.source, transfer.tenure}),
                                   all.lower_bound({transfer.source + 1, 0}));
  return static_cast<std::size_t>(later) >= kEndedTenuresKept && host.has_lasting_transfers();
}

std::vector<RecordRef> ReceivedTransfers::without_received(
    const Transfer& transfer, std::span<const RecordRef> records) const {
  std::vector<RecordRef> fresh;
  fresh.reserve(records.size());
  for (const RecordRef& record : records)
    if (!contains(transfer.source, {transfer.tenure, transfer.number_of(record.number)}))
      fresh.push_back(record);
  return fresh;
}

codec::TransferReceipt ReceivedTransfers::receipt_for(const Transfer& transfer,
                                                      std::span<const RecordRef> records,
                                                      const TransferHost& host) const {
  codec::TransferReceipt receipt{transfer.source, transfer.tenure, transfer.oldest_tenure,
                                 transfer.finished, find_deleted(transfer, host)};
  receipt.keeps_all_ranges = host.has_lasting_transfers();
  auto& numbers = receipt.numbers;
  for (const RecordRef& record : records) {
    const std::uint64_t number = transfer.number_of(record.number);
    if (numbers.empty() || number < numbers.back().first || number > numbers.back().end)
      numbers.push_back({number, number});
    if (number == numbers.back().end) ++numbers.back().end;
  }
  return receipt;
}

void ReceivedTransfers::forget(metadata::QueueUid source, std::uint64_t end, std::size_t kept) {
  auto& all = numbers_.own();
  auto at = all.lower_bound({source, 0});
  for (auto count = static_cast<std::size_t>(std::distance(at, all.lower_bound({source, end})));
       count > kept; --count) {
    ranges_ -= static_cast<std::uint32_t>(at->second.range_count());
    at = all.erase(at);
  }
}

void ReceivedTransfers::add(const codec::TransferReceipt& receipt) {
  has_changed_ = true;
  for (const metadata::QueueUid source : receipt.forgotten) forget(source, ~std::uint64_t{0}, 0);
  const auto [entry, is_new] = numbers_.own().try_emplace({receipt.source, receipt.tenure});
  IntervalSet& numbers = entry->second;
  ranges_ -= static_cast<std::uint32_t>(numbers.range_count());
  for (const NumberRange& range : receipt.numbers) {
    numbers.erase(range.first, range.end);
    numbers.insert(range.first, range.end);
  }
  while (!receipt.keeps_all_ranges && numbers.range_count() > kRangesOfOldReceipts)
    numbers.erase(numbers.front().first, numbers.front().end);
  ranges_ += static_cast<std::uint32_t>(numbers.range_count());
  if (is_new)
    forget(receipt.source, std::min(receipt.oldest_tenure, receipt.tenure),
           receipt.keeps_all_ranges ? kEndedTenuresKept : kEndedTenuresKept.shipped());
}

/// The search begins at a place that depends on the tenure, so it reaches all entries in time.
/// It leaves out the sources of links, of which there is only one for each node.
std::vector<metadata::QueueUid> ReceivedTransfers::find_deleted(const Transfer& transfer,
                                                                const TransferHost& host) const {
  static constexpr Bound<std::size_t> kFewSources{"few sources", 64, 1};
  const auto& all = *numbers_;
  std::vector<metadata::QueueUid> deleted;
  if (all.size() < kFewSources || all.contains({transfer.source, transfer.tenure})) return deleted;
  const auto end = all.lower_bound({kFirstLinkSource, 0});
  if (end == all.begin()) return deleted;
  const metadata::QueueUid lowest = all.begin()->first.first, highest = std::prev(end)->first.first;
  const std::uint64_t scattered = split_mix(transfer.tenure ^ transfer.source);
  auto at = all.lower_bound({lowest + scattered % (highest - lowest + 1), 0});
  for (std::size_t n = 0; n < kForgottenAtOnce; ++n) {
    if (at == end) at = all.begin();
    const metadata::QueueUid source = at->first.first;
    if (source != transfer.source && host.is_deleted(source)) deleted.push_back(source);
    at = all.lower_bound({source + 1, 0});
  }
  return deleted;
}

std::size_t ReceivedTransfers::memory_bytes() const {
  constexpr std::size_t kEntryBytes = 112, kRangeBytes = 48;
  return numbers_.size() * kEntryBytes + ranges_ * kRangeBytes;
}

std::string ReceivedTransfers::encode() const {
  std::string out(1, static_cast<char>(kReceiptsVersion));
  put_varint(out, numbers_.size());
  for (const auto& [key, numbers] : numbers_) {
    put_varint(out, key.first);
    put_varint(out, key.second);
    put_varint(out, numbers.range_count());
    std::uint64_t end = 0;
    numbers.each([&](const Range& range) {
      put_varint(out, range.first - end);
      put_varint(out, range.end - range.first);
      end = range.end;
    });
  }
  return out;
}

Result<void> ReceivedTransfers::restore(std::string_view row) {
  ByteReader in(row);
  if (in.u8() != kReceiptsVersion)
    return make_error(Errc::unsupported, "queue checkpoint: receipts' row of an unknown version");
  for (std::uint64_t entries = take_varint(in); entries > 0 && in.ok(); --entries) {
    const metadata::QueueUid source = take_varint(in);
    IntervalSet& numbers = numbers_.own()[{source, take_varint(in)}];
    if (!numbers.empty()) in.fail();
    std::uint64_t end = 0;
    for (std::uint64_t ranges = take_varint(in); ranges > 0 && in.ok(); --ranges) {
      const std::uint64_t first = end + take_varint(in), before = end;
      end = first + take_varint(in);
      first < before || end <= first ? in.fail() : numbers.insert(first, end);
    }
    ranges_ += static_cast<std::uint32_t>(numbers.range_count());
  }
  if (!in.ok() || !in.at_end())
    return make_error(Errc::corruption, "queue checkpoint: damaged receipts' row");
  return {};
}

}  // namespace warren::broker

#include "node/queues/queue/once/transfer_numbers.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/assert.h"
#include "base/bound.h"
#include "node/queues/queue/once/parcel.h"

namespace warren::broker {
namespace {

/// The log's index orders the tenures. The time keeps two of them apart if a forced recovery or a
/// restored disc has set the log back.
std::uint64_t new_tenure(LogIndex index, Millis wall_ms) {
  constexpr unsigned kTimeBits = 24;
  return (index + 1) << kTimeBits |
         (static_cast<std::uint64_t>(wall_ms) & ((std::uint64_t{1} << kTimeBits) - 1));
}

}  // namespace

TransferNumbers::TransferNumbers(metadata::QueueUid queue, Ledger& ledger, Millis wall_ms)
    : queue_(queue), ledger_(ledger), last_{new_tenure(ledger.last_index(), wall_ms), 0} {}

TransferId TransferNumbers::decide() {
  ++last_.number;
  WARREN_ASSERT(!is_open(last_));  // A target would drop the second message with a number.
  open_[last_.tenure].insert(last_.number, last_.number + 1);
  return last_;
}

TransferId TransferNumbers::decide(Position p, codec::Returns returns) {
  if (const TransferId known = returns.transfer_at(p)) return known;
  const TransferId id = decide();
  returns.set_transfer(p, id);
  ledger_.set_failures(p, std::move(returns));
  return id;
}

void TransferNumbers::inherit(const codec::ReturnedRun& run) {
  const TransferId first = run.returns.transfer_at(run.first);
  IntervalSet& numbers = open_[first.tenure];
  numbers.erase(first.number, first.number + run.count);
  numbers.insert(first.number, first.number + run.count);
}

bool TransferNumbers::is_committed(Position p, TransferId id) const {
  const auto committed = ledger_.returned().find(p);
  return committed && committed->transfer_at(p) == id;
}

void TransferNumbers::end_turn() {
  if (committed_at_ > ledger_.durable()) return;
  for (const auto& [tenure, numbers] : std::exchange(uncommitted_, {})) {
    IntervalSet& open = open_[tenure];
    numbers.each([&open](const Range& range) { open.erase(range.first, range.end); });
    if (open.empty()) open_.erase(tenure);
  }
  if (unlogged_.empty() || ledger_.has_pending()) return;
  uncommitted_ = std::exchange(unlogged_, {});
  committed_at_ = ledger_.last_index();
}

/// The gaps between the open numbers let a target join its ranges. The latest ones matter most,
/// because an old transfer may wait for a long time.
Transfer TransferNumbers::describe(std::uint64_t tenure) const {
  static constexpr Bound<std::size_t> kGapsMax{"reported gaps of transfers", 4, 1};
  WARREN_ASSERT(open_.contains(tenure));  // Only an open transfer is sent.
  Transfer transfer{queue_, tenure, open_.begin()->first};
  const IntervalSet& open = open_.at(tenure);
  if (open.front().first > 1) transfer.finished.push_back({1, open.front().first});
  open.each_from_last(kGapsMax, [&, above = std::uint64_t{0}](const Range& range) mutable {
    if (above != 0) transfer.finished.push_back({range.end, above});
    above = range.first;
  });
  return transfer;
}

/// The numbers of single messages lie above all that decide() returns.
Transfer TransferNumbers::describe(TransferId parcel, std::uint32_t messages) const {
  WARREN_ASSERT(is_open(parcel) && messages <= kParcelMessagesMax);
  const auto first_of = [messages](std::uint64_t number) {
    return messages == 0 ? number : (std::uint64_t{1} << 61) + number * kParcelMessagesMax;
  };
  Transfer transfer = describe(parcel.tenure);
  for (NumberRange& range : transfer.finished) range = {first_of(range.first), first_of(range.end)};
  transfer.numbers.resize(std::max(messages, 1U));
  std::iota(transfer.numbers.begin(), transfer.numbers.end(), first_of(parcel.number));
  return transfer;
}

}  // namespace warren::broker

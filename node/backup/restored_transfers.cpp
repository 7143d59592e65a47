#include "node/backup/restored_transfers.h"

#include <algorithm>
#include <vector>

#include "base/plumbing/json_reader.h"

namespace warren::backup {
namespace {

using broker::SliceTransfers;
using CarriedNumbers = std::vector<SliceTransfers::Numbers>;

/// As in the tenure of a shovel's pass. A queue's own tenures stay far below these.
constexpr std::uint64_t kTenuresPerMs = 1 << 20;

std::pair<std::uint64_t, std::uint64_t> saved_pass_in(const boost::json::value& place) {
  const boost::json::value& pass = value_in(place, "pass");
  return {number_in(pass, "stream"), number_in(pass, "tenure")};
}

/// Calls `visit` with each part of `numbers` that lies in [first, end).
template <class Visit>
void each_overlap(const CarriedNumbers& numbers, std::uint64_t first, std::uint64_t end,
                  const Visit& visit) {
  for (auto at = std::ranges::upper_bound(numbers, first, {}, &SliceTransfers::Numbers::end);
       first < end && at != numbers.end() && at->first < end; ++at)
    visit(std::max(at->first, first), std::min(at->end, end));
}

CarriedNumbers joined_numbers(CarriedNumbers numbers) {
  std::ranges::sort(numbers, {}, &SliceTransfers::Numbers::first);
  CarriedNumbers joined;
  for (const SliceTransfers::Numbers& range : numbers)
    if (!joined.empty() && joined.back().end >= range.first)
      joined.back().end = std::max(joined.back().end, range.end);
    else
      joined.push_back(range);
  return joined;
}

}  // namespace

RestoredTransfers::RestoredTransfers(const BackupSummary& backup,
                                     const std::map<std::uint32_t, std::uint64_t>& uids,
                                     std::uint64_t began_ms)
    : backup_(backup), tenure_(std::max<std::uint64_t>(began_ms, 1) * kTenuresPerMs) {
  for (const auto& [queue, uid] : uids)
    if (const std::uint64_t saved = backup.queues.at(queue).queue.uid; saved != 0)
      sources_.emplace(saved, Source{queue, uid});
  std::uint64_t tenure = tenure_;
  for (const boost::json::value& parameter : array_in(backup.definitions, "parameters")) {
    const Tenure saved = saved_pass_in(value_in(parameter, "stream_place"));
    if (saved.second == 0) continue;
    ++tenure;
    if (const auto stream = sources_.find(saved.first); stream != sources_.end())
      passes_.emplace(saved, Pass{stream->second.queue, stream->second.uid, tenure});
  }
}

SliceTransfers RestoredTransfers::decisions(std::uint32_t queue, std::uint64_t first,
                                            std::uint64_t end) const {
  const auto& saved = backup_.queues.at(queue).transfers.decisions;
  SliceTransfers restored;
  for (auto at = std::ranges::upper_bound(saved, first, {}, &SliceTransfers::Decision::end);
       at != saved.end() && at->position < end; ++at) {
    const std::uint64_t position = std::max(at->position, first);
    restored.add({position, std::min(at->end(), end) - position, tenure_, position, at->cause});
  }
  return restored;
}

/// A queue that may lack messages gets no receipts, so that their sources bring them again.
SliceTransfers RestoredTransfers::receipts(std::uint32_t queue) const {
  const QueueSummary& target = backup_.queues.at(queue);
  if (!target.incomplete.empty()) return {};
  std::map<Tenure, CarriedNumbers> restored;
  for (const SliceTransfers::Receipt& receipt : target.transfers.receipts) {
    const auto source = sources_.find(receipt.source);
    if (source == sources_.end()) continue;
    const std::uint64_t uid = source->second.uid;
    const QueueSummary& saved = backup_.queues[source->second.queue];
    // A stream that was saved before its target gives its further offsets to new messages.
    if (const auto pass = passes_.find({receipt.source, receipt.tenure}); pass != passes_.end())
      each_overlap(receipt.numbers, 0, saved.next() - 1, [&](auto first, auto end) {
        restored[{uid, pass->second.tenure}].push_back({first, end});
      });
    for (const SliceTransfers::Decision& sent : saved.transfers.decisions) {
      if (sent.tenure != receipt.tenure) continue;
      each_overlap(
          receipt.numbers, sent.number, sent.number + sent.count, [&](auto first, auto end) {
            restored[{uid, tenure_}].push_back(
                {sent.position + (first - sent.number), sent.position + (end - sent.number)});
          });
    }
  }
  SliceTransfers all;
  for (auto& [key, numbers] : restored)
    all.receipts.push_back({key.first, key.second, joined_numbers(std::move(numbers))});
  return all;
}

const RestoredTransfers::Pass* RestoredTransfers::pass_of(const boost::json::value& place) const {
  const auto found = passes_.find(saved_pass_in(place));
  return found != passes_.end() ? &found->second : nullptr;
}

}  // namespace warren::backup

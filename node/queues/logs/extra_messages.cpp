#include "node/queues/logs/extra_messages.h"

#include <string_view>
#include <utility>

#include "node/message/message.h"
#include "node/queues/queue/log_codec.h"

namespace warren::queue_logs {

namespace {

/// The first position at or after `from` that is in `own` and not in `others`; 0 = there is none.
broker::Position next_extra_position(const broker::IntervalSet& own,
                                     const broker::IntervalSet& others, broker::Position from) {
  for (broker::Range ours = own.next_from(from); ours.end != 0; ours = own.next_from(from)) {
    if (!others.contains(ours.first)) return ours.first;
    from = others.next_from(ours.first).end;
  }
  return 0;
}

}  // namespace

std::vector<std::uint64_t> held_positions(const CopyMachine& copy) {
  constexpr std::size_t kRanges = 4'096;
  std::vector<std::uint64_t> out;
  const auto ledger = copy.ledger();
  if (!ledger) return out;
  const broker::IntervalSet& live = ledger->recorded().live;
  for (broker::Range range = live.next_from(0); range.end != 0 && out.size() < 2 * kRanges;
       range = live.next_from(range.end)) {
    out.push_back(range.first);
    out.push_back(range.end);
  }
  return out;
}

void keep_positions_below(std::vector<std::uint64_t>& held, std::uint64_t end) {
  while (held.size() >= 2 && held[held.size() - 2] >= end) held.resize(held.size() - 2);
  if (!held.empty() && held.back() > end) held.back() = end;
}

Result<std::vector<ExtraMessage>> extra_messages(const CopyMachine& copy,
                                                 const std::vector<std::uint64_t>& held,
                                                 const broker::FetchEntry& fetch,
                                                 std::size_t most_bytes) {
  std::vector<ExtraMessage> out;
  const auto ledger = copy.ledger();
  if (!ledger) return out;
  broker::IntervalSet others;
  std::uint64_t behind = 0;
  for (std::size_t at = 0; at + 1 < held.size(); at += 2) {
    if (held[at] < behind || held[at] >= held[at + 1])
      return make_error(Errc::corruption, "the leader's positions are out of order");
    others.insert(held[at], held[at + 1]);
    behind = held[at + 1];
  }
  const broker::IntervalSet& own = ledger->recorded().live;
  const broker::RunTable& runs = ledger->runs();
  std::size_t bytes = 0;
  broker::Position position = next_extra_position(own, others, 0);
  while (position != 0) {
    const std::uint64_t id = runs.find(position, runs.front_id());
    if (!runs.valid(id) || !runs.at(id).contains(position))
      return make_error(Errc::corruption, "a message has no log entry");
    const raft::Index index = runs.at(id).index;
    auto record = fetch(index);
    if (record) record = broker::whole_record(index, std::move(*record), fetch);
    if (!record) return record.error();
    bytes += record->bytes.size();
    if (bytes > most_bytes) return make_error(Errc::exhausted, "they are too many");
    const auto head = broker::codec::decode_enqueue(record->bytes);
    if (!head) return head.error();
    std::string_view rest = record->bytes.substr(head->head_bytes);
    for (broker::Position at = head->first; at < head->first + head->count; ++at) {
      if (!broker::MessageView::valid(rest))
        return make_error(Errc::corruption, "a message in a log entry is not whole");
      const broker::MessageView message(rest.data());
      if (own.contains(at) && !others.contains(at))
        out.push_back({at, std::string(message.exchange()), std::string(message.routing_key()),
                       std::string(message.props()), std::string(message.body())});
      rest.remove_prefix(message.record_size());
    }
    position = next_extra_position(own, others, runs.at(id).end());
  }
  return out;
}

}  // namespace warren::queue_logs

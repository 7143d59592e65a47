#include "node/queues/stream/stream_queries.h"

#include <algorithm>
#include <utility>

#include "node/queues/stream/entry_pack.h"
#include "node/queues/stream/stream_requests.h"

namespace warren::broker {

namespace {

std::map<std::string, std::uint64_t, std::less<>> numbers_asked(const TrackedNumbers& numbers,
                                                                const std::string& reference) {
  std::map<std::string, std::uint64_t, std::less<>> found;
  if (reference.empty())
    for (const auto& [name, number] : numbers.all())
      found.emplace_hint(found.end(), name, number.value);
  else if (const auto value = numbers.find(reference))
    found.emplace(reference, *value);
  return found;
}

}  // namespace

void StreamQueries::add(const ConsumerSpec& spec, ConsumerSink& sink, LogIndex appended) {
  Query& query = waiting_[spec.holder] = {&sink, appended, std::nullopt};
  if (const FieldValue* asked = spec.arguments.find(kQueryArgument))
    if (const auto reference = asked->as_string()) query.reference.emplace(*reference);
}

void StreamQueries::release_range(HolderId first, HolderId end) {
  waiting_.erase(waiting_.lower_bound(first), waiting_.lower_bound(end));
}

void StreamQueries::answer(const StreamIndex& index, LogIndex committed, Position last_chunk,
                           Millis now, Millis steady_ms) {
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    const Query& query = at->second;
    if (query.after > committed || !query.sink->can_take()) {
      ++at;
      continue;
    }
    StreamFacts facts;
    facts.next_offset = index.next() - 1;
    if (index.messages() != 0) {
      facts.first_chunk_id = static_cast<std::int64_t>(index.first() - 1);
      facts.last_chunk_id = static_cast<std::int64_t>(std::max(last_chunk, index.first()) - 1);
    }
    if (query.reference) {
      facts.offsets = numbers_asked(index.offsets(), *query.reference);
      facts.sequences = numbers_asked(index.sequences(), *query.reference);
      facts.fence_ms = index.fences().find(*query.reference).value_or(0);
      // The fence of a clock that was ahead must age too, or it would stop every later publisher.
      const auto least_age = static_cast<std::uint64_t>(steady_ms - fenced_at_);
      facts.now_ms = std::max(static_cast<std::uint64_t>(now), facts.fence_ms + least_age);
    }
    const BlockRef block = make_carrier(kLeaderAnswer, {}, encode_facts(facts), 0);
    Delivery delivery;
    delivery.holder = at->first;
    delivery.position = kNoticePositions;
    delivery.message = MessageView(block->data());
    delivery.block = &block;
    query.sink->deliver(delivery);
    at = waiting_.erase(at);
  }
}

void StreamQueries::cancel_all() {
  while (!waiting_.empty()) waiting_.extract(waiting_.begin()).mapped().sink->cancelled();
}

}  // namespace warren::broker

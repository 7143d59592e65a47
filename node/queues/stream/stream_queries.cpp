#include "node/queues/stream/stream_queries.h"

#include <algorithm>
#include <utility>

#include "node/queues/stream/kept_references.h"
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

void StreamQueries::add(HolderId holder, const FactsQuery& query, const OnReply& done,
                        LogIndex appended) {
  waiting_[holder] = {done, appended, query.reference};
}

void StreamQueries::release_range(HolderId first, HolderId end) {
  waiting_.erase(waiting_.lower_bound(first), waiting_.lower_bound(end));
}

void StreamQueries::answer(const StreamIndex& index, LogIndex committed, Position last_chunk,
                           Millis now, Millis steady_ms) {
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    const Query& query = at->second;
    if (query.after > committed) {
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
      facts.offset_arrived_ms = index.offsets().changed_ms(*query.reference);
      facts.sequences = numbers_asked(index.sequences(), *query.reference);
      facts.sequences.erase(std::string(kKeepingReference));
      facts.fence_ms = index.fences().find(*query.reference).value_or(0);
      // The fence of a clock that was ahead must age too, or it would stop every later publisher.
      const auto least_age = static_cast<std::uint64_t>(steady_ms - fenced_at_);
      facts.now_ms = std::max(static_cast<std::uint64_t>(now), facts.fence_ms + least_age);
    }
    const auto answered = waiting_.extract(at);
    answered.mapped().done({.facts = encode_facts(facts)});
    at = waiting_.upper_bound(answered.key());
  }
}

void StreamQueries::fail_all(QueueError why) {
  while (!waiting_.empty()) waiting_.extract(waiting_.begin()).mapped().done({why});
}

}  // namespace warren::broker

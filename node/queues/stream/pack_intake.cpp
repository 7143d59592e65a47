#include "node/queues/stream/pack_intake.h"

#include <algorithm>

#include "node/queues/stream/entry_pack.h"
#include "node/queues/stream/stream_requests.h"

namespace warren::broker {

std::optional<std::uint64_t> PackIntake::highest_id(std::string_view reference,
                                                    const StreamIndex& index) {
  std::erase_if(appended_, [&](const auto& each) { return each.second.end <= index.next(); });
  const auto appended = appended_.find(reference);
  const auto committed = index.sequences().find(reference);
  if (appended == appended_.end()) return committed;
  return std::max(appended->second.id, committed.value_or(0));  // a migration may have raised it
}

std::uint64_t PackIntake::newest_fence(std::string_view reference, const StreamIndex& index) {
  const auto appended = fences_.find(reference);
  return appended != fences_.end() ? appended->second : index.fences().find(reference).value_or(0);
}

std::optional<std::string> PackIntake::fence(const FactsQuery& query, const StreamIndex& index,
                                             Millis now) {
  if (!query.sets_fence) return std::nullopt;
  const auto& reference = query.reference;
  if (!reference || reference->empty() || reference->size() > kMaxNameBytes) return std::nullopt;
  std::erase_if(fences_,
                [&](const auto& each) { return index.fences().find(each.first) >= each.second; });
  const std::uint64_t ms =
      std::max(static_cast<std::uint64_t>(now), newest_fence(*reference, index) + 1);
  fences_.insert_or_assign(std::string(*reference), ms);
  return encode_tracking({*reference, ms}, Tracked::fence);
}

PackIntake::Decision PackIntake::admit_offset(std::string_view request, const StreamIndex& index,
                                              std::uint64_t now) {
  auto stored = decode_offset(request);
  if (!stored) return {.refused = true};
  const auto appended = arrivals_.find(stored->reference);
  const std::uint64_t newest = appended != arrivals_.end()
                                   ? appended->second
                                   : index.offsets().changed_ms(stored->reference);
  // The time of a clock that is ahead would make all later offsets look older.
  stored->arrived_ms = std::min(stored->arrived_ms, now);
  // An erasure has a caller that waits for it, so it counts from now.
  if (!stored->offset && stored->arrived_ms != 0) stored->arrived_ms = now;
  const bool has_waited = stored->arrived_ms != 0 && now - stored->arrived_ms > kPromptOffsetMs;
  if (has_waited && stored->arrived_ms < newest) return {.refused = true};
  if (arrivals_.size() > 2 * kept_arrivals_) {
    std::erase_if(arrivals_, [&](const auto& each) {
      return index.offsets().changed_ms(each.first) == each.second;
    });
    kept_arrivals_ = arrivals_.size();
  }
  arrivals_.insert_or_assign(std::string(stored->reference), stored->arrived_ms);
  return {.log_record = encode_tracking(*stored)};
}

std::optional<PackIntake::Decision> PackIntake::admit(const MessageView& record,
                                                      const StreamIndex& index, Position next,
                                                      Millis now) {
  if (!record.has_native()) return std::nullopt;
  if (record.native().format == kOffsetRequest)
    return admit_offset(record.native().bytes, index, static_cast<std::uint64_t>(now));
  if (!is_pack(record)) return std::nullopt;
  const auto pack = read_pack(record);
  // A sub-entry can claim many records in a few bytes. Half of the positions stay for messages.
  if (!pack || next + pack->records >= kNoticePositions / 2) return Decision{.refused = true};
  Decision decision{.positions = pack->records};
  if (pack->reference.empty()) return decision;

  const auto highest = highest_id(pack->reference, index);
  if (pack->predecessor && (!highest || *highest < *pack->predecessor))
    return Decision{.refused = true};
  if (highest && pack->id(0) <= *highest) {
    decision.rest = pack_above(*pack, *highest, static_cast<Millis>(record.timestamp_ms()));
    if (!decision.rest) return Decision{};
    decision.positions = MessageView(decision.rest->data()).positions();
  }
  // A client has been told that these ids are free, and may have given them to other messages.
  if (pack->fence_limit && *pack->fence_limit < newest_fence(pack->reference, index))
    return Decision{.refused = true};
  appended_.insert_or_assign(std::string(pack->reference),
                             Appended{pack->id(pack->entries - 1U), next + decision.positions});
  return decision;
}

}  // namespace warren::broker

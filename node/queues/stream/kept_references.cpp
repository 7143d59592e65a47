#include "node/queues/stream/kept_references.h"

#include <numeric>
#include <vector>

#include "node/queues/stream/entry_pack.h"
#include "node/queues/stream/stream_requests.h"

namespace warren::broker {

/// The margin covers entries that are committed, but not applied yet.
bool needs_keeping_record(const StreamIndex& index, std::size_t coming) {
  return index.sequences().all().size() + coming >= TrackedNumbers::kMost / 2 &&
         !index.sequences().find(kKeepingReference);
}

std::string keeping_record() { return encode_tracking({kKeepingReference, 0}, Tracked::sequence); }

/// The keeping record is among the references.
bool exceeds_references(const StreamIndex& index, const MessageView& record) {
  const bool lacks_memory =
      index.sequences().account() != nullptr && index.sequences().account()->room() == 0;
  const std::size_t most = lacks_memory ? TrackedNumbers::kMost : kPublisherReferencesMax;
  if (index.sequences().all().size() <= most || record.restore_mark() != 0) return false;
  const auto pack = read_pack(record);
  return pack && !pack->reference.empty() && !index.sequences().find(pack->reference);
}

/// The keeping record's number is the entry that retention must pass before the next search. Half
/// of the stream lies between two complete searches, so most cuts need none.
void forget_references_without_messages(StreamIndex& index) {
  constexpr std::size_t kForgottenAtOnce = 16'384;
  TrackedNumbers& ids = index.sequences();
  const auto due = ids.find(kKeepingReference);
  if (ids.all().size() <= TrackedNumbers::kMost || !due || index.first_entry() < *due) return;
  std::vector<std::string> spent;
  for (const auto& [reference, id] : ids.all()) {
    if (id.entry < index.first_entry() && reference != kKeepingReference)
      spent.push_back(reference);
    if (spent.size() == kForgottenAtOnce) break;
  }
  for (const std::string& reference : spent) ids.set(reference, std::nullopt, 0);
  if (spent.size() < kForgottenAtOnce)
    ids.set(kKeepingReference, std::midpoint(index.first_entry(), index.last_entry()), 0);
}

}  // namespace warren::broker

#include "node/queues/stream/kept_references.h"

#include <vector>

#include "node/queues/stream/stream_requests.h"

namespace warren::broker {

/// The margin covers entries that are committed, but not applied yet.
bool needs_keeping_record(const StreamIndex& index, std::size_t coming) {
  return index.sequences().all().size() + coming >= TrackedNumbers::kMost / 2 &&
         !index.sequences().find(kKeepingReference);
}

std::string keeping_record() { return encode_tracking({kKeepingReference, 0}, Tracked::sequence); }

void forget_references_without_messages(StreamIndex& index) {
  TrackedNumbers& ids = index.sequences();
  if (ids.all().size() <= TrackedNumbers::kMost || !ids.find(kKeepingReference)) return;
  std::vector<std::string> spent;
  for (const auto& [reference, id] : ids.all())
    if (id.entry < index.first_entry() && reference != kKeepingReference)
      spent.push_back(reference);
  for (const std::string& reference : spent) ids.set(reference, std::nullopt, 0);
}

}  // namespace warren::broker

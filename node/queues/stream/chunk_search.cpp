#include "node/queues/stream/chunk_search.h"

#include <algorithm>

namespace warren::broker {

LogIndex ChunkSearch::probe(const StreamIndex& index, LogIndex candidate) const {
  if (end_ <= candidate) return candidate;
  const std::uint64_t chunks = index.chunks().count(candidate + 1, end_ - 1);
  const bool is_near = chunks < StreamIndex::kBlockEntries &&
                       chunks * index.mean_entry_bytes(candidate) < StreamIndex::kBlockBytes;
  return is_near ? candidate : index.chunks().between(candidate, end_);
}

bool ChunkSearch::advances_to(const StreamIndex& index, Step step, bool is_early) {
  if (!is_early)
    end_ = step.probe;
  else if (step.probe >= end_)
    end_ = std::min(index.end_of_block(step.probe), step.committed) + 1;
  return is_early || step.probe == step.candidate;
}

}  // namespace warren::broker

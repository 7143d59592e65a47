#pragma once
// The committed messages of one copy of a queue or a stream. The copy may lead or follow, or have
// been replayed from a store that no node has open.

#include <memory>

#include "node/queues/contents/contents_source.h"
#include "node/queues/queue/large_records.h"

namespace warren::queue_logs {
class CopyMachine;
}

namespace warren::broker {

/// `fetch` reads an entry of the copy's log. The source is valid until the copy applies an entry.
std::unique_ptr<ContentsSource> copy_contents(queue_logs::CopyMachine& copy, bool stream,
                                              FetchEntry fetch);

class RunTable;
/// Reads the record of the logged run `id`. If that is not in memory, the records of the following
/// runs are asked for too. Errors: corruption, and those of `fetch`.
Result<StoredRun> logged_run(const RunTable& runs, std::uint64_t id, const FetchEntry& fetch);

class StreamIndex;
/// The chunks of one index, which may be that of a stream's outbox.
std::unique_ptr<ContentsSource> stream_contents(std::shared_ptr<const StreamIndex> index,
                                                FetchEntry fetch);

}  // namespace warren::broker

#include "node/queues/logs/bulk_reads.h"

#include <string_view>
#include <utility>

#include "cluster/replica/entry_reader.h"
#include "node/queues/queue/large_records.h"

namespace warren::queue_logs {

std::size_t read_in_bulk(const replica::ReplicaNode& replica, metadata::QueueUid uid,
                         std::vector<broker::LogIndex>& reads, const Turns& turns,
                         const std::weak_ptr<broker::ServedQueue>& queue) {
  if (reads.size() < 2) return 0;
  std::vector<std::pair<broker::LogIndex, BlockRef>> blocks;
  blocks.reserve(reads.size());
  std::size_t bytes = 0;
  replica::EntryReader::read(replica, uid, reads, [&](raft::Index index, std::string_view body) {
    if (broker::is_piece({nullptr, body})) return;
    blocks.emplace_back(index, Block::copy_of(body));
    bytes += body.size();
  });
  if (blocks.empty()) return 0;
  std::size_t served = 0, left = 0;  // The blocks are in the order of the reads.
  for (const broker::LogIndex index : reads) {
    if (served < blocks.size() && blocks[served].first == index)
      ++served;
    else
      reads[left++] = index;
  }
  reads.resize(left);
  turns.post([queue, blocks = std::move(blocks)] {
    if (const auto reader = queue.lock())
      for (const auto& [index, block] : blocks) reader->on_read(index, block, {});
  });
  return bytes;
}

}  // namespace warren::queue_logs

#include "node/queues/queue/queue_state.h"

#include <algorithm>
#include <utility>

namespace warren::broker {

QueueState::QueueState(const metadata::QueueDef& def, const KeptSettings& kept_settings,
                       QueueHost& queue_host, Ledger& queue_ledger, QueueEndpoint& endpoint)
    : settings(kept_settings),
      host(queue_host),
      ledger(queue_ledger),
      queue(endpoint),
      quorum(def.type == metadata::QueueType::quorum),
      weighted(quorum && def.level == metadata::CompatLevel::v4_2),
      auto_delete(def.auto_delete),
      all_kept(quorum || ledger.is_copy()),
      paused(settings->paused),
      top_level(static_cast<std::uint8_t>(
          weighted ? 1 : std::clamp(settings->max_priority.value_or(0), 0, 255))),
      ready(empty_index()),
      cursors(top_level + 1) {}

LogIndex QueueState::add_run(PublishBatch& batch, std::span<const RecordRef> records,
                             bool has_consumers, bool last) {
  const Scan scan = scan_records(*batch.block, records);
  const Position first = ledger.next();
  std::vector<std::uint8_t> levels;
  if (top_level == 0) {
    ready.push(0, first, first + records.size());
  } else {
    bool mixed = false;
    levels.reserve(records.size());
    for (std::size_t i = 0; i < records.size(); ++i) {
      const MessageView m(batch.block->data() + records[i].offset);
      levels.push_back(kept_priority(m.priority()));
      mixed |= levels.back() != levels.front();
      ready.push(level_of(m.priority()), first + i, first + i + 1);
    }
    if (!mixed) levels.resize(levels.front() == 0 ? 0 : 1);
  }
  ready_bytes += scan.bodies.bytes;
  const bool soon = has_consumers && ready.count() <= ledger.options().watermark_reserve;
  const LogIndex at =
      ledger.append(batch, records, scan, std::move(levels), soon, last ? batch.origin : Origin{});
  if (at != 0) {
    const Tally& kept = all_kept ? scan.bodies : scan.persistent;
    persistent.add(kept.count, kept.bytes);
  }
  return at;
}

}  // namespace warren::broker

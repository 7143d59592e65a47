#include "node/queues/queue/queue_state.h"

#include <algorithm>
#include <utility>

#include "node/message/added_headers.h"

namespace warren::broker {

CountedDelivery::CountedDelivery(const Delivery& plain, const codec::Returns& returns, Use use)
    : Delivery(plain) {
  const auto counts = ReturnCounts::decode(returns.count);
  delivery_count = counts.returns;
  failed_count = counts.failed;
  copy_ = with_added_headers(message, returns.headers, use == Use::dead_letter ? counts.failed : 0);
  if (!copy_) return;
  message = MessageView(copy_->data());
  block = &copy_;
}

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

void QueueState::note_settlement(Position p, Settle how, std::string_view headers) {
  const bool failed = how == Settle::failed || how == Settle::failed_reject;
  if (!quorum || (!failed && headers.empty())) return;
  const codec::Returns& before = ledger.failures(p);
  auto counts = ReturnCounts::decode(before.count);
  counts.failed += failed ? 1 : 0;
  ledger.set_failures(
      p, {counts.encode(), 0, headers.empty() ? "" : merge_added_headers(before.headers, headers)});
}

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

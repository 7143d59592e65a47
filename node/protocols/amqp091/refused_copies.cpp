#include "node/protocols/amqp091/refused_copies.h"

#include <algorithm>
#include <memory>
#include <string_view>

#include "node/broker/dead_letter.h"
#include "node/message/properties.h"

namespace warren::broker {
namespace {

constexpr Millis kRefusedCopyPauseMs = 1'000;
constexpr std::size_t kRefusedCopyRoundMax = 256;

}  // namespace

RefusedCopies::~RefusedCopies() {
  for (const auto& [uid, lane] : lanes_)
    for (const PublishBatchRef& batch : lane.round) batch->abandon();
}

/// A batch does not record the queues that have accepted a message, so the message is routed once
/// more.
RefusedCopies::Lacking RefusedCopies::lacking_queues(const MessageView& message,
                                                     const std::vector<Refusal>& refusals) const {
  amqp::PropertiesScan scan;
  if (message.exchange().empty() || !amqp::scan_properties(message.props(), scan)) return {};
  std::vector<std::string_view> extra_keys;
  if (scan.has_extra_keys && !collect_extra_keys(scan.headers, extra_keys)) return {};
  std::vector<metadata::QueueUid> routed;
  channel_.vhost().router.route(message.exchange(), message.routing_key(), extra_keys, scan.headers,
                                routed, message.props());
  Lacking lacking;
  for (const Refusal& refusal : refusals) {
    if (refusal.queue == 0) return {};
    lacking.emplace(refusal.queue, refusal.reason);
  }
  return routed.size() > lacking.size() ? lacking : Lacking();
}

void RefusedCopies::take(PublishBatch& batch) {
  // Otherwise some queue that has refused a message is not known.
  if (batch.rejected.size() != batch.refusals.size()) return;
  std::map<std::uint32_t, std::vector<Refusal>> by_record;
  for (const Refusal& refusal : batch.refusals) by_record[refusal.record].push_back(refusal);
  const char* record = batch.block->data();
  std::uint32_t at = 0;
  for (const auto& [number, refusals] : by_record) {
    for (; at < number; ++at) record += MessageView(record).record_size();
    const MessageView message(record);
    const Lacking lacking = lacking_queues(message, refusals);
    if (lacking.empty()) continue;
    const std::uint64_t sequence = batch.first_seq + number;
    kept_.emplace(sequence, Kept{Block::copy_of(message.record(), kEntryFront), batch.traits,
                                 lacking.size()});
    bytes_ += message.record_size();
    ++refusals_;
    for (const auto& [uid, reason] : lacking) {
      Lane& lane = lanes_[uid];
      if (lane.waiting.empty())
        lane.paused_until = channel_.broker().steady_ms() + kRefusedCopyPauseMs;
      lane.was_full |= reason == RefusalReason::maxlen;
      lane.waiting.push_back(sequence);
    }
  }
  const auto is_kept = [&](std::uint32_t number) { return keeps(batch.first_seq + number); };
  std::erase_if(batch.rejected, is_kept);
  std::erase_if(batch.refusals, [&](const Refusal& refusal) { return is_kept(refusal.record); });
}

std::vector<std::uint64_t> RefusedCopies::advance() {
  std::vector<std::uint64_t> finished;
  for (auto& [uid, lane] : lanes_) {
    if (!std::ranges::all_of(lane.round, [](const auto& batch) { return batch->settled(); }))
      continue;
    end_round(lane, finished);
    const auto queue = channel_.broker().queues().endpoint(uid);
    if (!queue)
      for (const std::uint64_t sequence : std::exchange(lane.waiting, {}))
        leave_lane(sequence, finished);
    else if (channel_.broker().steady_ms() >= lane.paused_until && queue->takes_publishes())
      begin_round(lane, *queue);
  }
  std::erase_if(lanes_, [](const auto& entry) { return entry.second.waiting.empty(); });
  return finished;
}

void RefusedCopies::end_round(Lane& lane, std::vector<std::uint64_t>& finished) {
  if (lane.round.empty()) return;
  std::vector<std::uint64_t> refused;
  for (const PublishBatchRef& batch : std::exchange(lane.round, {})) {
    const std::uint64_t sequence = lane.waiting.front();
    lane.waiting.pop_front();
    batch->rejected.empty() ? leave_lane(sequence, finished) : refused.push_back(sequence);
  }
  lane.waiting.insert(lane.waiting.begin(), refused.begin(), refused.end());
  refusals_ += refused.size();
  lane.round_size = refused.empty() ? std::min(2 * lane.round_size, kRefusedCopyRoundMax) : 1;
  if (!refused.empty()) lane.paused_until = channel_.broker().steady_ms() + kRefusedCopyPauseMs;
}

void RefusedCopies::begin_round(Lane& lane, QueueEndpoint& queue) {
  // With these terms, reject-publish-dlx makes no further dead letter of each attempt.
  const auto terms = std::make_shared<const PublishTerms>(
      PublishTerms{.limits = PublishTerms::Limits::all_or_none});
  for (std::size_t n = 0; n < std::min(lane.round_size, lane.waiting.size()); ++n) {
    const Kept& kept = kept_.at(lane.waiting[n]);
    const PublishBatchRef batch(new PublishBatch(static_cast<Publisher*>(this)));
    batch->block = kept.block;
    batch->count = 1;
    batch->traits = kept.traits;
    if (lane.was_full) batch->terms = terms;
    lane.round.push_back(batch);
    channel_.broker().flow().count_bytes(kept.block->size());
    const RecordRef record{0, 0};
    batch->expect();
    queue.publish(*batch, {&record, 1});
    batch->answered();
  }
}

void RefusedCopies::leave_lane(std::uint64_t sequence, std::vector<std::uint64_t>& finished) {
  const auto kept = kept_.find(sequence);
  if (--kept->second.lacking != 0) return;
  bytes_ -= kept->second.block->size();
  kept_.erase(kept);
  finished.push_back(sequence);
}

}  // namespace warren::broker

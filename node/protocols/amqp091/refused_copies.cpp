#include "node/protocols/amqp091/refused_copies.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "base/bound.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/dead_letter.h"
#include "node/message/properties.h"

namespace warren::broker {
namespace {

constexpr Bound<Millis> kRefusedCopyPauseMs{"pause of a link's refused message", 1'000, 100};
constexpr Bound<std::size_t> kRefusedCopyRoundMax{"round of a link's refused messages", 256, 1};

bool may_hide_arrival(const Refusal& refusal) { return refusal.reason != RefusalReason::maxlen; }

}  // namespace

RefusedCopies::~RefusedCopies() {
  for (const auto& [uid, lane] : lanes_)
    for (const PublishBatchRef& batch : lane.round) batch->abandon();
}

void RefusedCopies::number(PublishBatch& batch) {
  std::optional<NumberRange> kept;
  if (!kept_.empty()) kept = NumberRange{kept_.begin()->first, kept_.rbegin()->first + 1};
  numbers_.number(batch, kept);
}

std::optional<std::vector<metadata::QueueUid>> RefusedCopies::current_route(
    const MessageView& message) const {
  amqp::PropertiesScan scan;
  std::vector<std::string_view> extra_keys;
  if (!amqp::scan_properties(message.props(), scan) ||
      (scan.has_extra_keys && !collect_extra_keys(scan.headers, extra_keys)))
    return std::nullopt;
  std::vector<metadata::QueueUid> routed;
  channel_.vhost().router.route(message.exchange(), message.routing_key(), extra_keys, scan.headers,
                                routed, message.props());
  return routed;
}

bool RefusedCopies::has_another_route(const Kept& kept, metadata::QueueUid queue) const {
  const MessageView message(kept.block->data());
  if (message.exchange().empty()) return false;  // The default exchange has no bindings.
  const auto route = current_route(message);
  return route && (route->size() != kept.lacking || std::ranges::count(*route, queue) == 0);
}

void RefusedCopies::take(PublishBatch& batch) {
  numbers_.on_settled(batch);
  // Otherwise some queue that has refused a message is not known.
  if (batch.rejected.empty() || batch.rejected.size() != batch.refusals.size()) return;
  std::map<std::uint32_t, std::vector<Refusal>> by_record;
  for (const Refusal& refusal : batch.refusals) by_record[refusal.record].push_back(refusal);
  const char* record = batch.block->data();
  std::uint32_t at = 0;
  for (const auto& [number, refusals] : by_record) {
    for (; at < number; ++at) record += MessageView(record).record_size();
    if (std::ranges::count(refusals, metadata::QueueUid{0}, &Refusal::queue) == 0)
      keep(batch, MessageView(record), refusals);
  }
  const auto is_kept = [&](std::uint32_t number) { return keeps(batch.first_seq + number); };
  std::erase_if(batch.rejected, is_kept);
  std::erase_if(batch.refusals, [&](const Refusal& refusal) { return is_kept(refusal.record); });
}

/// A batch does not record the queues that have accepted a message, so the message is routed once
/// more.
void RefusedCopies::keep(const PublishBatch& batch, const MessageView& message,
                         const std::vector<Refusal>& refusals) {
  const std::uint32_t record = refusals.front().record;
  const std::uint64_t sequence = batch.first_seq + record;
  const auto route = current_route(message);
  kept_.emplace(sequence, Kept{Block::copy_of(message.record(), kEntryFront), batch.traits,
                               LinkNumbers::repetition_of(batch, record), refusals.size(),
                               route && route->size() > refusals.size(),
                               std::ranges::any_of(refusals, may_hide_arrival)});
  link_.kept_bytes += message.record_size();
  ++link_.refusals;
  for (const Refusal& refusal : refusals) {
    Lane& lane = lanes_[refusal.queue];
    if (lane.waiting.empty())
      lane.paused_until = channel_.broker().steady_ms() + kRefusedCopyPauseMs;
    lane.was_full |= refusal.reason == RefusalReason::maxlen;
    lane.waiting.push_back(sequence);
  }
}

std::vector<RefusedCopies::Answer> RefusedCopies::advance() {
  for (auto& [uid, lane] : lanes_)
    if (std::ranges::all_of(lane.round, [](const auto& batch) { return batch->settled(); }))
      end_round(lane);
  give_up_untaken();
  for (auto& [uid, lane] : lanes_) {
    if (!lane.round.empty() || lane.waiting.empty()) continue;
    const auto queue = channel_.broker().queues().endpoint(uid);
    if (!queue || metadata::is_remainder(queue->def()))
      for (const std::uint64_t sequence : std::exchange(lane.waiting, {}))
        leave_lane(sequence, false);
    else if (channel_.broker().steady_ms() >= lane.paused_until && queue->takes_publishes())
      begin_round(lane, *queue);
  }
  std::erase_if(lanes_, [](const auto& entry) { return entry.second.waiting.empty(); });
  return std::exchange(answers_, {});
}

void RefusedCopies::end_round(Lane& lane) {
  if (lane.round.empty()) return;
  std::vector<std::uint64_t> refused;
  for (const PublishBatchRef& batch : std::exchange(lane.round, {})) {
    const std::uint64_t sequence = lane.waiting.front();
    lane.waiting.pop_front();
    kept_.at(sequence).is_in_doubt |= std::ranges::any_of(batch->refusals, may_hide_arrival);
    batch->rejected.empty() ? leave_lane(sequence, true) : refused.push_back(sequence);
  }
  lane.waiting.insert(lane.waiting.begin(), refused.begin(), refused.end());
  link_.refusals += refused.size();
  lane.round_size =
      refused.empty() ? std::min<std::size_t>(2 * lane.round_size, kRefusedCopyRoundMax) : 1;
  if (!refused.empty()) lane.paused_until = channel_.broker().steady_ms() + kRefusedCopyPauseMs;
}

void RefusedCopies::begin_round(Lane& lane, QueueEndpoint& queue) {
  // With `all_or_none`, reject-publish-dlx makes no further dead letter of each attempt.
  const auto limits =
      lane.was_full ? PublishTerms::Limits::all_or_none : PublishTerms::Limits::each;
  for (std::size_t n = 0; n < std::min(lane.round_size, lane.waiting.size()); ++n) {
    const Kept& kept = kept_.at(lane.waiting[n]);
    const PublishBatchRef batch(new PublishBatch(static_cast<Publisher*>(this)));
    batch->block = kept.block;
    batch->count = 1;
    batch->traits = kept.traits;
    if (lane.was_full || kept.transfer)
      batch->terms = std::make_shared<const PublishTerms>(
          PublishTerms{.transfer = kept.transfer, .limits = limits});
    lane.round.push_back(batch);
    channel_.broker().flow().count_bytes(kept.block->size());
    const RecordRef record{0, 0};
    batch->expect();
    queue.publish(*batch, {&record, 1});
    batch->answered();
  }
}

/// A message that no queue has taken follows the current bindings, so it returns to its source when
/// they have changed. It must leave all its lanes at once, so no attempt may be under way.
void RefusedCopies::give_up_untaken() {
  if (!std::ranges::all_of(lanes_, [](const auto& entry) { return entry.second.round.empty(); }))
    return;
  std::set<std::uint64_t> returning;
  for (const auto& [uid, lane] : lanes_) {
    if (link_.keeps_refused && channel_.broker().steady_ms() < lane.paused_until) continue;
    for (const std::uint64_t sequence : lane.waiting) {
      const Kept& kept = kept_.at(sequence);
      const bool returns = !kept.is_taken && !kept.is_in_doubt &&
                           (!link_.keeps_refused || has_another_route(kept, uid));
      if (returns) returning.insert(sequence);
      if (link_.keeps_refused && (!returns || returning.size() >= kRefusedCopyRoundMax)) break;
    }
  }
  if (returning.empty()) return;
  for (auto& [uid, lane] : lanes_)
    for (const std::uint64_t sequence : std::exchange(lane.waiting, {}))
      returning.contains(sequence) ? leave_lane(sequence, false) : lane.waiting.push_back(sequence);
}

void RefusedCopies::leave_lane(std::uint64_t sequence, bool has_arrived) {
  const auto kept = kept_.find(sequence);
  kept->second.is_taken |= has_arrived;
  if (--kept->second.lacking != 0) return;
  link_.kept_bytes -= kept->second.block->size();
  answers_.push_back({sequence, kept->second.is_taken});
  kept_.erase(kept);
}

}  // namespace warren::broker

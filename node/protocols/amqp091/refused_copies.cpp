#include "node/protocols/amqp091/refused_copies.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/bound.h"
#include "node/broker/dead_letter.h"
#include "node/message/properties.h"
#include "node/queues/queue/once/parcel.h"

namespace warren::broker {
namespace {

constexpr Bound<std::size_t> kRefusedCopiesAtOnce{"round of a link's refused messages", 256, 1};

bool may_hide_arrival(const Refusal& refusal) { return refusal.reason != RefusalReason::maxlen; }

}  // namespace

RefusedCopies::RefusedCopies(ChannelCalls& channel)
    : channel_(channel),
      sender_(channel.broker().queues().sender()),
      seat_(sender_.links().take(*this)),
      numbers_(channel.broker(), link_, seat_.next_number) {}

RefusedCopies::~RefusedCopies() { sender_.remove_link(seat_.id, numbers_.end()); }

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

bool RefusedCopies::has_another_route(std::uint64_t sequence) const {
  const MessageView message(kept_.at(sequence).block->data());
  if (message.exchange().empty()) return false;  // The default exchange has no bindings.
  auto route = current_route(message);
  if (route) std::ranges::sort(*route);
  return route && !std::ranges::equal(*route, lines_.awaited_by(sequence), {}, {},
                                      &TargetLines::Stop::target);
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
/// more. A queue that has refused it may have been deleted since.
void RefusedCopies::keep(const PublishBatch& batch, const MessageView& message,
                         const std::vector<Refusal>& refusals) {
  const std::uint32_t record = refusals.front().record;
  const std::uint64_t sequence = batch.first_seq + record;
  const auto route = current_route(message);
  const auto has_refused = [&refusals](metadata::QueueUid queue) {
    return std::ranges::count(refusals, queue, &Refusal::queue) != 0;
  };
  kept_.emplace(sequence, Kept{Block::copy_of(message.record(), kEntryFront), batch.traits,
                               LinkNumbers::repetition_of(batch, record),
                               route && !std::ranges::all_of(*route, has_refused),
                               std::ranges::any_of(refusals, may_hide_arrival)});
  link_.kept_bytes += message.record_size();
  ++link_.refusals;
  std::vector<TargetLines::Stop> stops;
  stops.reserve(refusals.size());
  for (const Refusal& refusal : refusals) stops.push_back({refusal.queue, refusal.queue});
  lines_.add(sequence, static_cast<Millis>(sequence), {});
  lines_.set_route(sequence, std::move(stops), false);
  for (const Refusal& refusal : refusals)
    lines_.on_answer(sequence, refusal.queue, TargetLines::Answer::refused,
                     channel_.broker().steady_ms());
  lines_.end_attempt(sequence);
}

/// A message that no queue has taken follows the current bindings, so it returns to its source when
/// they have changed.
std::vector<RefusedCopies::Answer> RefusedCopies::advance() {
  for (const std::uint64_t sequence : std::exchange(arrived_, {})) finish(sequence);
  for (auto at = kept_.begin(); !link_.keeps_refused && at != kept_.end();)
    if (const auto& [sequence, kept] = *at++; kept.may_return()) finish(sequence);
  for (std::size_t n = 0; n < kRefusedCopiesAtOnce; ++n) {
    const std::vector<Position> due = lines_.next(channel_.broker().steady_ms(), 1);
    if (due.empty()) break;
    if (kept_.at(due.front()).may_return() && has_another_route(due.front()))
      finish(due.front());
    else if (!send(due.front()))
      break;
  }
  return std::exchange(answers_, {});
}

bool RefusedCopies::send(std::uint64_t sequence) {
  Kept& kept = kept_.at(sequence);
  OpenParcel message{
      .block = kept.block, .count = 1, .traits = kept.traits, .waits_for_room = true};
  for (const TargetLines::Stop& stop : lines_.awaited_by(sequence))
    message.parts[stop.target] = {{0, 0}};
  channel_.broker().flow().count_bytes(kept.block->size());
  kept.is_under_way = sender_.send_refused(seat_.id, sequence, std::move(message), kept.transfer);
  return kept.is_under_way;
}

void RefusedCopies::on_answer(Position sequence, const PublishBatch& batch) {
  Kept& kept = kept_.at(sequence);
  kept.is_taken |= batch.rejected.empty();
  kept.is_in_doubt |= std::ranges::any_of(batch.refusals, may_hide_arrival);
  link_.refusals += batch.rejected.empty() ? 0 : 1;
}

void RefusedCopies::end_attempt(Position sequence, bool has_arrived) {
  channel_.want_flush();
  if (has_arrived) return arrived_.push_back(sequence);
  kept_.at(sequence).is_under_way = false;
  lines_.end_attempt(sequence);
}

void RefusedCopies::finish(std::uint64_t sequence) {
  const auto kept = kept_.extract(sequence);
  lines_.remove(sequence);
  link_.kept_bytes -= kept.mapped().block->size();
  answers_.push_back({kept.key(), kept.mapped().is_taken});
}

}  // namespace warren::broker

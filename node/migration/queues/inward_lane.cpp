#include "node/migration/queues/inward_lane.h"

#include <utility>

#include "base/error_cause.h"
#include "node/migration/mqtt/session_queues.h"
#include "node/queues/queue/queue_api.h"

namespace warren::migration {

InwardLane::InwardLane(Context& context, LaneLinks& links, LaneOptions options, Tally& tally,
                       const metadata::QueueDef& target)
    : Lane(context, links, std::move(options), tally), uid_(target.uid) {
  rules_.ttl_ms = context.env.settings_of(target).message_ttl_ms;
  rules_.of_session = is_session_queue(target);
  rules_.from_mqtt_proxy = has_mqtt_proxy(*context.estate);
  rules_.counts_deliveries = target.type == metadata::QueueType::quorum;
  if (target.type != metadata::QueueType::classic)
    rules_.record_bytes_max = broker::kCopiedRecordMax;
}

std::size_t InwardLane::held_bytes() const {
  std::size_t bytes = 0;
  for (const Batch& batch : batches_) bytes += batch.messages.bytes();
  return bytes;
}

void InwardLane::on_message(const shovel::Incoming& message) {
  if (!unfit_.empty()) return;
  if (context_.on_topic && (rules_.of_session || message.exchange == "amq.topic"))
    context_.on_topic(options_.queue.vhost, message.routing_key);
  if (batches_.size() == (first_is_sent_ ? 1 : 0) || !batches_.back().messages.takes(message))
    batches_.emplace_back();
  Batch& batch = batches_.back();
  if (const auto added = batch.messages.add(message, rules_, context_.env.wall_ms()); !added) {
    unfit_ = added.error().text;
    if (batch.messages.count() == 0) batches_.pop_back();
    return;
  }
  batch.fingerprints.push_back(RepeatDetector::fingerprint(message));
  if (tally_.repeats.may_be_repeat(batch.fingerprints.back(), message.redelivered)) ++batch.repeats;
}

/// The first load is empty. It proves that the queue is available before any message is taken.
void InwardLane::advance() {
  if (!is_running()) batches_.resize(first_is_sent_ ? 1 : 0);
  if (!locked_ || loading_ || context_.env.steady_ms() < retry_at_) return;
  if (!first_is_sent_ && (!is_running() || !old_->is_open())) return;
  if (!asks_position_ && batches_.empty()) {
    if (!unfit_.empty()) fail(unfit_, true);
    return;
  }
  std::vector<SliceLoad> loads{{uid_, tally_.source, {}, false}};
  if (!asks_position_) {
    if (!first_is_sent_ && !tally_.bound.admit(Side::old, batches_.front().messages.count()))
      return;
    batches_.front().messages.restart_lifetimes(context_.env.wall_ms());
    loads.front().slice = batches_.front().messages.encode(next_);
    first_is_sent_ = true;
  }
  loading_ = true;
  load_slices(context_.env, std::move(loads),
              lifetime_.guard([this](const std::vector<Result<Loaded>>& results) {
                on_loaded(results.front());
              }));
}

/// The lane keeps its messages while the queue is unavailable, because each return to the old
/// broker would count towards their delivery limit.
void InwardLane::on_loaded(const Result<Loaded>& loaded) {
  constexpr Millis kRetryMs = 200;
  loading_ = false;
  if (!loaded && context_.env.catalogue().find_queue(uid_) == nullptr) {
    first_is_sent_ = false;
    return fail("the queue was deleted in this cluster");
  }
  if (!loaded) {
    if (is_running()) error_ = loaded.error().text;
    if (!asks_position_ && loaded.error().cause != Cause::load_refused_by_alarm)
      first_is_in_doubt_ = true;
    asks_position_ = true;
    retry_at_ = context_.env.steady_ms() + kRetryMs;
    return;
  }
  if (!std::exchange(asks_position_, false)) {
    complete_first();
  } else if (next_ == 0) {
    next_ = loaded->next;
    if (is_running()) error_.clear();
    begin_taking();
  } else if (is_stopping() && !first_is_in_doubt_) {
    // The alarm may end only when the messages that have filled this cluster go back.
    tally_.counts.moved += loaded->next - std::min(next_, loaded->next);
    first_is_sent_ = false;
    return fail("a resource alarm has stopped the messages");
  } else {
    next_ = std::min(next_, loaded->next);  // a forced recovery may have cut the queue's log
  }
  work();
}

void InwardLane::complete_first() {
  const Batch& batch = batches_.front();
  next_ += batch.messages.count();
  tally_.counts.moved += batch.messages.count();
  tally_.bound.note_repeats(Side::old, batch.repeats);
  for (const std::uint32_t fingerprint : batch.fingerprints) tally_.repeats.note_sent(fingerprint);
  acknowledge(batch.messages.last_tag(), batch.messages.count(), true);
  batches_.pop_front();
  first_is_sent_ = first_is_in_doubt_ = false;
  if (is_running()) error_.clear();
}

}  // namespace warren::migration

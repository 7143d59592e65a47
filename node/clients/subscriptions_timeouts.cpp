// The deliveries that go back while their channel stays open. Their client has held them for longer
// than its consumer timeout, or has left input that must wait.

#include <algorithm>
#include <utility>

#include "node/broker/oversight/auto_delete.h"
#include "node/clients/departed_deliveries.h"
#include "node/clients/subscriptions.h"

namespace warren::broker {
namespace {

/// A client that leaves more timed-out deliveries unsettled loses its channel.
constexpr std::size_t kTimedOutMax = 100'000;

}  // namespace

struct Subscriptions::Overdue {
  Subscription* consumer{nullptr};  // null for basic.get
  Millis limit{0};
  std::vector<std::uint64_t> tags{};
};

/// Below level 4.3, the limit of a queue applies only to the consumers that are subscribed.
template <class F>
void Subscriptions::each_timeout(const F& each) {
  const Broker& broker = caller_.broker();
  const auto limit_of = [&](ConsumerTimeout& timeout, const QueueEndpoint& queue, bool subscribed) {
    return subscribed || follows_4_3(broker)
               ? timeout.limit(broker, queue.def())
               : ConsumerTimeout::or_never(broker.options().consumer_timeout_ms);
  };
  for (auto& [tag, one] : consumers_)
    each(one->holder_, *one->queue_, one.get(), limit_of(one->timeout_, *one->queue_, true));
  for (auto& one : retired_)
    each(one->holder_, *one->queue_, one.get(), limit_of(one->timeout_, *one->queue_, false));
  for (auto& [uid, got] : got_from_)
    each(get_holder_, *got.queue, nullptr, limit_of(got.timeout, *got.queue, false));
}

Subscriptions::OverdueByHolder Subscriptions::find_overdue(Millis now) {
  OverdueByHolder all;
  Millis least = ConsumerTimeout::kNever;
  each_timeout([&](HolderId, QueueEndpoint&, Subscription*, Millis limit) {
    least = std::min(least, limit);
  });
  if (now - unacked_.front().since < least) return all;
  each_timeout([&](HolderId holder, QueueEndpoint& queue, Subscription* consumer, Millis limit) {
    if (limit != ConsumerTimeout::kNever) all[{holder, &queue}] = {consumer, limit};
  });
  for (const Unacked& u : unacked_) {
    if (now - u.since < least) break;  // later deliveries are younger
    if (u.queue == nullptr || u.kept != 0 || u.timed_out) continue;
    const auto found = all.find({u.holder, u.queue});
    if (found == all.end()) continue;
    Overdue& overdue = found->second;
    const bool as_one = overdue.consumer != nullptr && overdue.consumer->times_out_as_one;
    if (now - u.since < overdue.limit && (!as_one || overdue.tags.empty())) continue;
    overdue.tags.push_back(u.tag);
    if (as_one) least = 0;
  }
  std::erase_if(all, [](const auto& entry) { return entry.second.tags.empty(); });
  return all;
}

std::optional<Millis> Subscriptions::timed_out(Millis now, TimeoutAnswer answer) {
  if (caller_.closed() || unacked_.empty() || is_settling()) return std::nullopt;
  if (unacked_room_.review(unacked_.size() - settled_inside_)) resume_consumers();
  const OverdueByHolder all = find_overdue(now);
  if (all.empty()) return std::nullopt;
  if (!follows_4_3(caller_.broker())) return all.begin()->second.limit;
  if (timed_out_ > kTimedOutMax) answer = TimeoutAnswer::close;
  std::optional<Millis> closes_for;
  for (const auto& [key, overdue] : all) {
    // No protocol can tell a client that basic.get is undone, and a stream takes nothing back.
    if (answer == TimeoutAnswer::close || overdue.consumer == nullptr ||
        overdue.consumer->of_stream())
      closes_for = overdue.limit;
    if (!is_stream(key.second->def())) take_back(key.first, *key.second, overdue, answer);
  }
  if (!closes_for && shared_prefetch_ != 0) resume_consumers();
  return closes_for;
}

/// The consumer is stopped first, so that the messages go to others.
void Subscriptions::take_back(HolderId holder, QueueEndpoint& queue, const Overdue& overdue,
                              TimeoutAnswer answer) {
  std::vector<Position> positions;
  for (const std::uint64_t tag : overdue.tags) {
    Unacked& u = unacked_[unacked_from(tag)];
    mark_timed_out(u);
    positions.push_back(u.position);
  }
  if (Subscription* const consumer = overdue.consumer; consumer != nullptr) {
    consumer->timed_out_ += static_cast<std::uint32_t>(positions.size());
    const auto listed = consumers_.find(consumer->tag_);
    if (answer == TimeoutAnswer::release) {
      resume(*consumer);  // A queue on another node hears that the consumer has no room.
      consumer->on_timed_out(overdue.tags);
    } else if (answer == TimeoutAnswer::cancel && listed != consumers_.end() &&
               listed->second.get() == consumer) {
      report_broker_cancel(caller_.broker(), queue, holder);
      cancel(consumer->tag_, nullptr);
      consumer->on_cancelled();
    }
  }
  caller_.broker().log().warning(
      LogArea::connection,
      "channel {}: {} deliveries go back to {}, because they were not settled within {} ms",
      caller_.connection()->channel_name(caller_.number()), positions.size(),
      caller_.where("queue", queue.def().name), overdue.limit);
  queue.settle(holder, positions, return_of_departed(caller_, queue.def(), positions.size()));
}

void Subscriptions::mark_timed_out(Unacked& delivery) {
  delivery.timed_out = true;
  shared_unacked_ -= std::exchange(delivery.counted, false) ? 1 : 0;
  ++timed_out_;
}

/// The protocol keeps its consumers and tags, so the remaining input causes no error. A commit
/// needs its deliveries, and a session with a client id may record their state for its next
/// connection. A release would withdraw a waiting call, behind which the input would wait for ever.
void Subscriptions::give_up() {
  const bool has_deliveries = unacked_.size() > settled_inside_ + timed_out_;
  if (caller_.closed() || kept_count_ != 0 || calls_.unanswered != 0 || is_settling() ||
      has_many_consumers() || (has_deliveries && !caller_.connection()->client_id().empty()))
    return;
  for (Unacked& u : unacked_)
    if (u.queue != nullptr && !u.timed_out) mark_timed_out(u);
  each_timeout(
      [](HolderId holder, QueueEndpoint& queue, Subscription*, Millis) { queue.release(holder); });
  caller_.note_consumers(0);
}

void Subscriptions::forget_timed_out(HolderId holder) {
  --timed_out_;
  Subscription* consumer = nullptr;
  for (auto& [tag, one] : consumers_)
    if (one->holder_ == holder) consumer = one.get();
  for (auto& one : retired_)
    if (one->holder_ == holder) consumer = one.get();
  if (consumer == nullptr || consumer->timed_out_ == 0 || --consumer->timed_out_ != 0) return;
  resume(*consumer);
  consumer->on_timed_out_settled();
}

}  // namespace warren::broker

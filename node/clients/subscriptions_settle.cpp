// The deliveries that a client has not acknowledged: settling them, at once or with a transaction.

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <set>
#include <utility>

#include "node/clients/departed_deliveries.h"
#include "node/clients/subscriptions.h"
#include "node/queues/stream/stream_start.h"

namespace warren::broker {
namespace {

/// Below level 4.3, only quorum queues count failed deliveries and add headers, and only if the
/// protocol reports those at every level.
bool tells_failures(const metadata::QueueDef& def, bool fails_at_every_level) {
  return (def.level >= metadata::CompatLevel::v4_3 && !is_stream(def)) ||
         (def.type == metadata::QueueType::quorum && fails_at_every_level);
}

Settle without_failure(Settle how) { return is_rejection(how) ? Settle::reject : Settle::requeue; }

bool is_recalled(const Caller& caller, const QueueEndpoint& queue, Settle how) {
  return (how == Settle::requeue || how == Settle::failed) && caller.connection() != nullptr &&
         caller.connection()->is_forwarder() && !is_stream(queue.def()) &&
         has_fair_delivery_limit(caller);
}

void settle_in(QueueEndpoint& queue, HolderId holder, std::span<const Position> positions,
               Settle how, std::string_view headers, bool fails_at_every_level) {
  const bool failed = how == Settle::failed || how == Settle::failed_reject;
  if (!failed && headers.empty()) return queue.settle(holder, positions, how);
  const metadata::QueueDef& def = queue.def();
  if (!tells_failures(def, fails_at_every_level))
    return queue.settle(holder, positions, without_failure(how));
  queue.settle(holder, positions, how, def.type == metadata::QueueType::quorum ? headers : "");
}

}  // namespace

Settle Subscriptions::settlement_in(const metadata::QueueDef& def, Settle how) const {
  return how == Settle::ack || tells_failures(def, fails_at_every_level_) ? how
                                                                          : without_failure(how);
}

bool Subscriptions::settle(std::uint64_t tag, bool multiple, Settle how) {
  std::size_t from = 0, to = unacked_.size();
  if (tag != 0 || !multiple) {
    const std::size_t at = unacked_from(tag);
    if (at == unacked_.size() || unacked_[at].tag != tag || unacked_[at].queue == nullptr ||
        unacked_[at].kept != 0)
      return false;
    to = at + 1;
    if (!multiple) from = at;
  }
  if (transactional_) {
    keep_settle(from, to, how);
    return true;
  }
  settle_range(from, to, how);
  trim_unacked();
  return true;
}

void Subscriptions::settle_between(std::uint64_t first, std::uint64_t last, Settle how,
                                   std::string_view headers) {
  settle_range(unacked_from(first), unacked_from(last + 1), how, 0, headers);
  trim_unacked();
}

std::optional<std::uint64_t> Subscriptions::end_of_long_settlement(std::uint64_t tag) const {
  const std::size_t at_once = LongSettlement::kSettledAtOnce;
  if (unacked_.size() <= at_once || transactional_) return std::nullopt;
  if (tag == 0) return unacked_.back().tag;
  const std::size_t at = unacked_from(tag);
  const bool is_known =
      at < unacked_.size() && unacked_[at].tag == tag && unacked_[at].queue != nullptr;
  return is_known && at >= at_once ? std::optional(tag) : std::nullopt;
}

void Subscriptions::settle_of(HolderId holder, std::size_t from, std::size_t end, Settle how) {
  for (; from < end; ++from) {
    std::size_t to = from;
    while (to < end && unacked_[to].holder == holder) ++to;
    if (to != from) settle_range(std::exchange(from, to), to, how);
  }
}

void Subscriptions::requeue_of(HolderId holder) {
  long_settlement_.finish();  // The client may have acknowledged some of them.
  const auto is_its = [holder](const Unacked& u) {
    return u.holder == holder && u.queue != nullptr;
  };
  const auto first = std::ranges::find_if(unacked_, is_its);
  if (first == unacked_.end()) return;
  const auto count = static_cast<std::size_t>(std::count_if(first, unacked_.end(), is_its));
  settle_of(holder, 0, unacked_.size(), return_of_departed(caller_, first->queue->def(), count));
  trim_unacked();
}

void Subscriptions::requeue_all() {
  settle_range(0, unacked_.size(), Settle::requeue);
  trim_unacked();
}

/// The affected deliveries are fixed when the client sends the settlement. Later deliveries are not
/// included, and no delivery can be settled twice.
void Subscriptions::keep_settle(std::size_t from, std::size_t to, Settle how) {
  const bool all_before = from == 0;
  if (all_before) from = unacked_from(kept_below_);
  const std::size_t before = kept_count_;
  const auto number = static_cast<std::uint32_t>(kept_.size() + 1);
  for (std::size_t i = from; i < to; ++i) {
    if (unacked_[i].queue == nullptr || unacked_[i].kept != 0) continue;
    unacked_[i].kept = number;
    ++kept_count_;
  }
  if (kept_count_ == before) return;
  kept_.push_back({unacked_[from].tag, unacked_[to - 1].tag, how});
  if (all_before) kept_below_ = unacked_[to - 1].tag + 1;
}

void Subscriptions::forget_kept() {
  for (const Kept& kept : kept_)
    for (std::size_t i = unacked_from(kept.first);
         i < unacked_.size() && unacked_[i].tag <= kept.last; ++i)
      unacked_[i].kept = 0;
  clear_kept();
}

void Subscriptions::clear_kept() {
  kept_ = std::vector<Kept>();
  kept_count_ = 0;
  kept_below_ = 0;
}

const QueueEndpoint* Subscriptions::find_unavailable_kept() const {
  if (kept_.empty()) return nullptr;
  const QueueEndpoint* checked = nullptr;
  for (const Unacked& u : unacked_) {
    if (u.queue == checked || u.queue == nullptr || u.kept == 0) continue;
    checked = u.queue;
    if (!checked->reachable()) return checked;
  }
  return nullptr;
}

void Subscriptions::settle_kept(const std::function<void(QueueEndpoint&)>& each) {
  std::set<QueueEndpoint*> settled;
  for (const Unacked& u : unacked_)
    if (u.queue != nullptr && u.kept != 0) settled.insert(u.queue);
  for (std::uint32_t n = 0; n < kept_.size(); ++n) {
    const Kept& kept = kept_[n];
    settle_range(unacked_from(kept.first), unacked_from(kept.last + 1), kept.how, n + 1);
  }
  forget_kept();
  for (QueueEndpoint* const queue : settled) each(*queue);
  trim_unacked();
}

/// Returns the index of the first delivery whose tag is at least `tag`.
std::size_t Subscriptions::unacked_from(std::uint64_t tag) const {
  if (unacked_.empty() || unacked_.front().tag >= tag) return 0;
  const auto found = std::lower_bound(unacked_.begin(), unacked_.end(), tag,
                                      [](const Unacked& u, std::uint64_t t) { return u.tag < t; });
  return static_cast<std::size_t>(found - unacked_.begin());
}

/// Settles the entries [from, to) of unacked_ whose transaction mark equals `kept`, with one call
/// for each run of the same queue and holder.
void Subscriptions::settle_range(std::size_t from, std::size_t to, Settle how, std::uint32_t kept,
                                 std::string_view headers) {
  boost::container::small_vector<Position, 64> run;
  QueueEndpoint* queue = nullptr;
  HolderId holder = 0;
  const bool was_full = shared_prefetch_ != 0 && shared_unacked_ >= shared_prefetch_;
  // Queues deliver in the order in which they get work. If the settling queue came first, it would
  // use the freed prefetch every time, and the consumers of other queues would starve.
  if (was_full && (how == Settle::ack || is_rejection(how))) {
    for (std::size_t i = from; i < to; ++i)
      if (Unacked& u = unacked_[i]; u.queue != nullptr && u.kept == kept && u.counted) {
        u.counted = false;
        --shared_unacked_;
      }
    if (shared_unacked_ < shared_prefetch_) resume_consumers();
  }
  // The prefetch of a requeued message is freed after its queue is told, or this channel would get
  // that message first.
  std::uint32_t freed = 0;
  const auto flush = [&] {
    if (queue != nullptr && how == Settle::ack)
      caller_.count_delivery(queue->def().type, &MessageCounts::ack, run.size());
    if (queue != nullptr)
      settle_in(*queue, holder, {run.data(), run.size()},
                is_recalled(caller_, *queue, how) ? Settle::recalled : how, headers,
                fails_at_every_level_);
    run.clear();
  };
  for (std::size_t i = from; i < to; ++i) {
    Unacked& u = unacked_[i];
    if (u.queue == nullptr || u.kept != kept) continue;
    if (u.timed_out) [[unlikely]] {
      u.queue = nullptr;
      ++settled_inside_;
      forget_timed_out(u.holder);
      continue;
    }
    if (u.queue != queue || u.holder != holder) {
      flush();
      queue = u.queue;
      holder = u.holder;
    }
    run.push_back(u.position);
    if (u.counted) ++freed;
    u.queue = nullptr;
    ++settled_inside_;
  }
  flush();
  shared_unacked_ -= freed;
  if (was_full && shared_unacked_ < shared_prefetch_) resume_consumers();
}

void Subscriptions::trim_unacked() {
  while (!unacked_.empty() && unacked_.front().queue == nullptr) {
    unacked_.pop_front();
    --settled_inside_;
  }
  if (unacked_.empty() && !retired_.empty())
    std::erase_if(retired_, [](const auto& ended) { return !ended->leaving_; });
  if (settled_inside_ > 1024 && settled_inside_ > unacked_.size() / 2) {
    std::erase_if(unacked_, [](const Unacked& u) { return u.queue == nullptr; });
    settled_inside_ = 0;
  }
  if (unacked_room_.review(unacked_.size() - settled_inside_)) resume_consumers();
}

void Subscriptions::retire(std::unique_ptr<Subscription> consumer) {
  consumer->census_entry_.reset();
  if (retired_.size() >= retired_look_) {
    std::set<HolderId> holding;
    for (const Unacked& u : unacked_)
      if (u.queue != nullptr) holding.insert(u.holder);
    std::erase_if(retired_, [&](const auto& ended) {
      return !ended->leaving_ && !holding.contains(ended->holder_);
    });
    retired_look_ = std::max<std::size_t>(64, retired_.size() * 2);
  }
  retired_.push_back(std::move(consumer));
}

void Subscriptions::remember_got_from(const std::shared_ptr<QueueEndpoint>& queue) {
  if (got_from_.size() >= got_from_look_) {
    std::set<QueueEndpoint*> holding;
    for (const Unacked& u : unacked_)
      if (u.queue != nullptr && u.holder == get_holder_) holding.insert(u.queue);
    std::erase_if(got_from_,
                  [&](const auto& entry) { return !holding.contains(entry.second.queue.get()); });
    got_from_look_ = std::max<std::size_t>(64, got_from_.size() * 2);
  }
  got_from_.emplace(queue->def().uid, GotFrom{queue});
}

}  // namespace warren::broker

#include "node/queues/queue/consumers.h"

#include <algorithm>

namespace warren::broker {

Consumer* Consumers::find(HolderId id) const {
  for (const auto& c : order_)
    if (c->spec.holder == id) return c.get();
  return nullptr;
}

Consumer& Consumers::add(ConsumerSpec spec, ConsumerSink& sink, Holder& holder) {
  auto owned = std::make_unique<Consumer>();
  Consumer& c = *owned;
  c.spec = std::move(spec);
  c.sink = &sink;
  c.holder = &holder;
  holder.consumer = &c;
  has_news_ = true;
  nodes_.add_consumer(c.spec.node);
  c.waiting = single_active_ && (expected_ != 0 ? c.spec.holder != expected_ : !order_.empty());
  order_.push_back(std::move(owned));
  renew(c);
  if (single_active_ && !c.waiting) {
    expected_ = 0;
    sink.activated();
  }
  if (preempts_) compare_with_waiting();
  return c;
}

std::unique_ptr<Consumer> Consumers::remove(HolderId id) {
  const auto it = std::find_if(order_.begin(), order_.end(),
                               [&](const auto& c) { return c->spec.holder == id; });
  if (it == order_.end()) return nullptr;
  std::unique_ptr<Consumer> c = std::move(*it);
  order_.erase(it);
  nodes_.remove_consumer(c->spec.node);
  unlist(*c);
  drop_empty_rounds();
  c->holder->consumer = nullptr;
  if (single_active_ && !c->waiting) activate_next();
  if (preempts_) compare_with_waiting();
  return c;
}

void Consumers::forget(HolderId first, HolderId end) {
  std::erase_if(order_, [&](const std::unique_ptr<Consumer>& c) {
    if (c->spec.holder < first || c->spec.holder >= end) return false;
    nodes_.remove_consumer(c->spec.node);
    unlist(*c);
    c->holder->consumer = nullptr;
    return true;
  });
  drop_empty_rounds();
}

/// Else priorities that come and go would be looked at for ever.
void Consumers::drop_empty_rounds() {
  std::erase_if(rounds_, [](const Round& r) { return r.head == nullptr; });
  find_first();
}

void Consumers::give_up(HolderId first, HolderId end) {
  if (expected_ == 0 || expected_ < first || expected_ >= end) return;
  expected_ = 0;
  activate_next();
}

void Consumers::activate_next() {
  if (expected_ != 0) return;
  Consumer* best = nullptr;
  for (const auto& c : order_)
    if (best == nullptr || (by_priority_ && c->spec.priority > best->spec.priority)) best = c.get();
  if (best == nullptr) return;
  best->waiting = false;
  has_news_ = true;
  renew(*best);
  best->sink->activated();
}

void Consumers::compare_with_waiting() {
  const auto active = std::find_if(order_.begin(), order_.end(), [](const auto& c) { return !c->waiting; });
  if (active == order_.end()) return;
  Consumer& c = **active;
  c.outranked = std::any_of(order_.begin(), order_.end(),
                            [&](const auto& other) { return other->spec.priority > c.spec.priority; });
  renew(c);
}

/// Returns true when another consumer has become active.
bool Consumers::make_way(Consumer& c) {
  unlist(c);
  if (!c.holder->held.empty()) return false;
  c.outranked = false;
  c.waiting = true;
  c.sink->deactivated();
  activate_next();
  return true;
}

bool Consumers::renew(Consumer& c) {
  if (c.outranked) [[unlikely]]
    return make_way(c);
  if (c.listed) return true;
  if (c.waiting || !c.has_credit() || nodes_.skips(c.spec.node) || !c.sink->can_take()) return false;
  list(c);
  return true;
}

bool Consumers::review_nodes(const PeerView& peers) {
  if (nodes_.empty() || single_active_ || !nodes_.review(peers.cluster(), size())) return false;
  for (const auto& c : order_) {
    if (nodes_.skips(c->spec.node))
      unlist(*c);
    else
      renew(*c);
  }
  return true;
}

std::optional<Millis> Consumers::next_review(Millis now) const {
  constexpr Millis kReviewMs = 100;
  return nodes_.skips_any() ? std::optional(now + kReviewMs) : std::nullopt;
}

void Consumers::list(Consumer& c) {
  auto it = std::find_if(rounds_.begin(), rounds_.end(),
                         [&](const Round& r) { return r.priority <= c.spec.priority; });
  if (it == rounds_.end() || it->priority != c.spec.priority)
    it = rounds_.insert(it, Round{c.spec.priority, nullptr});
  if (it->head == nullptr) {
    it->head = c.next = c.prev = &c;
  } else {  // behind everybody else of the round
    c.next = it->head;
    c.prev = it->head->prev;
    c.prev->next = c.next->prev = &c;
  }
  c.listed = true;
  find_first();
}

void Consumers::unlist(Consumer& c) {
  if (!c.listed) return;
  const auto it = std::find_if(rounds_.begin(), rounds_.end(),
                               [&](const Round& r) { return r.priority == c.spec.priority; });
  if (c.next == &c) {
    it->head = nullptr;
  } else {
    c.prev->next = c.next;
    c.next->prev = c.prev;
    if (it->head == &c) it->head = c.next;
  }
  c.next = c.prev = nullptr;
  c.listed = false;
  find_first();
}

void Consumers::find_first() {
  first_ = nullptr;
  for (Round& r : rounds_)
    if (r.head != nullptr) {
      first_ = &r;
      return;
    }
}

std::uint64_t Consumers::capacity(std::uint64_t limit) const {
  std::uint64_t total = 0;
  for (const auto& c : order_) {
    if (!c->listed || !c->sink->can_take()) continue;
    if (c->spec.no_ack || c->spec.prefetch == 0) return limit;
    total += c->spec.prefetch - c->holder->held.size();
    if (total >= limit) return limit;
  }
  return total;
}

void Consumers::check_invariants() const {
  for (const auto& c : order_) WARREN_ASSERT(!c->listed || (!c->waiting && c->has_credit()));
  const auto falls = [](const Round& a, const Round& b) { return a.priority > b.priority; };
  WARREN_ASSERT(std::is_sorted(rounds_.begin(), rounds_.end(), falls) && rounds_.size() <= order_.size());
  const auto first = std::find_if(rounds_.begin(), rounds_.end(), [](const Round& r) { return r.head != nullptr; });
  WARREN_ASSERT(first == rounds_.end() ? first_ == nullptr : first_ == &*first);
}

const Consumer* Consumers::active() const {
  for (const auto& c : order_)
    if (!c->waiting) return c.get();
  return nullptr;
}

}  // namespace warren::broker

#include "node/queues/queue/consumers.h"

#include <algorithm>

namespace warren::broker {

namespace {

/// Rises with the priority, and within a priority falls with the load.
std::int64_t round_rank(std::int32_t priority, std::uint32_t load) { return (std::int64_t{priority} << 32) + (UINT32_MAX - load); }
std::int64_t round_rank(const Consumer& c) { return round_rank(c.spec.priority, c.load); }

}  // namespace

const Consumer* Consumers::exclusive() const {
  if (exclusive_count_ == 0) return nullptr;
  return std::find_if(all().rbegin(), all().rend(), [](const auto& c) { return c->spec.exclusive; })->get();
}

std::vector<ConsumerInfo> Consumers::infos_after(std::uint64_t& cursor, std::size_t most) const {
  std::vector<ConsumerInfo> out;
  out.reserve(std::min(most, size()));
  for (auto next = all().upper_bound(cursor); next != all().end() && out.size() < most; ++next) {
    const Consumer& c = **next;
    const char* status = !single_active_ ? "up" : c.waiting ? "waiting" : "single_active";
    out.push_back({c.spec, !c.waiting, status, static_cast<std::uint32_t>(c.holder->held.size())});
    cursor = c.number;
  }
  return out;
}

Consumer& Consumers::add(ConsumerSpec spec, ConsumerSink& sink, Holder& holder) {
  auto owned = std::make_unique<Consumer>();
  Consumer& c = *owned;
  c.spec = std::move(spec);
  c.sink = &sink;
  c.holder = &holder;
  holder.consumer = &c;
  holder.connection = c.spec.connection;
  has_news_ = true;
  nodes_.add_consumer(c.spec.node);
  c.waiting = single_active_ && (expected_ != 0 ? c.spec.holder != expected_ : !order_.empty());
  c.number = ++last_number_;
  exclusive_count_ += c.spec.exclusive ? 1 : 0;
  order_.insert(order_.own().end(), std::move(owned));
  renew(c);
  if (single_active_ && !c.waiting) {
    expected_ = 0;
    sink.activated();
  }
  if (preempts_) compare_with_waiting();
  return c;
}

void Consumers::detach(Consumer& c) {
  nodes_.remove_consumer(c.spec.node);
  exclusive_count_ -= c.spec.exclusive ? 1 : 0;
  unlist(c);
  c.holder->consumer = nullptr;
}

std::unique_ptr<Consumer> Consumers::remove(const Holder& holder) {
  if (holder.consumer == nullptr) return nullptr;
  std::unique_ptr<Consumer> c = std::move(order_.own().extract(order_.find(holder.consumer->number)).value());
  order_.rest();
  detach(*c);
  if (single_active_ && !c->waiting) activate_next();
  if (preempts_) compare_with_waiting();
  return c;
}

void Consumers::forget(HolderId first, HolderId end) {
  order_.erase_if([&](const std::unique_ptr<Consumer>& c) {
    if (c->spec.holder < first || c->spec.holder >= end) return false;
    detach(*c);
    return true;
  });
}

std::vector<ConsumerSink*> Consumers::dispose(Remains& remains) {
  std::vector<ConsumerSink*> sinks;
  sinks.reserve(size());
  for (const auto& c : order_) sinks.push_back(c->sink);
  if (!empty()) remains.take(order_.own());
  rounds_.clear();
  nodes_ = {};
  exclusive_count_ = 0;
  return sinks;
}

void Consumers::set_balanced(bool is_balanced, RoomListener* listener) {
  listener_ = listener;
  if (is_balanced_ == is_balanced) return;
  is_balanced_ = is_balanced;
  for (const auto& c : order_)
    if (c->listed) update_load(*c);
}

bool Consumers::would_be_next(const Consumer& c) {
  if (c.waiting || !c.has_credit()) return false;
  const Consumer* const other = next();
  return other == nullptr || round_rank(c.spec.priority, load_of(c)) >= round_rank(*other);
}

void Consumers::give_up(HolderId first, HolderId end) {
  if (expected_ == 0 || expected_ < first || expected_ >= end) return;
  expected_ = 0;
  activate_next();
}

void Consumers::activate_next() {
  if (expected_ != 0) return;
  Consumer* best = nullptr;
  for (const auto& c : order_) {
    if (best == nullptr || c->spec.priority > best->spec.priority) best = c.get();
    if (!by_priority_) break;
  }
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
  if (!c.listed) {
    if (c.waiting || !c.has_credit() || nodes_.skips(c.spec.node) || !c.sink->can_take()) return false;
    list(c);
  }
  if (is_balanced_) {
    if (c.load != load_of(c)) update_load(c);
    if (listener_ != nullptr) listener_->on_room(c.spec.holder);
  }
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

/// The automatic acknowledgements that another node collects for a while are no load.
std::uint32_t Consumers::load_of(const Consumer& c) const {
  return !is_balanced_ || c.spec.no_ack ? 0 : static_cast<std::uint32_t>(c.holder->held.size());
}

/// The consumer goes behind the others with its load, so those that never hold anything take turns.
void Consumers::update_load(Consumer& c) {
  unlist(c);
  list(c);
}

void Consumers::list(Consumer& c) {
  c.load = load_of(c);
  const auto it = std::ranges::lower_bound(rounds_, round_rank(c), {}, &Round::rank);
  if (it == rounds_.end() || it->rank != round_rank(c)) {
    rounds_.insert(it, Round{round_rank(c), &c});
    c.next = c.prev = &c;
  } else {  // behind everybody else of the round
    c.next = it->head;
    c.prev = it->head->prev;
    c.prev->next = c.next->prev = &c;
  }
  c.listed = true;
}

void Consumers::unlist(Consumer& c) {
  if (!c.listed) return;
  const auto it = std::ranges::lower_bound(rounds_, round_rank(c), {}, &Round::rank);
  if (c.next == &c) {
    rounds_.erase(it);
  } else {
    c.prev->next = c.next;
    c.next->prev = c.prev;
    if (it->head == &c) it->head = c.next;
  }
  c.next = c.prev = nullptr;
  c.listed = false;
}

std::uint64_t Consumers::capacity(std::uint64_t limit) const {
  if (!any_listed()) return 0;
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
  WARREN_ASSERT(std::ranges::is_sorted(rounds_, {}, &Round::rank));
  for (const Round& round : rounds_) WARREN_ASSERT(round.head->listed && round.rank == round_rank(*round.head));
}

const Consumer* Consumers::active() const {
  for (const auto& c : order_)
    if (!c->waiting) return c.get();
  return nullptr;
}

}  // namespace warren::broker

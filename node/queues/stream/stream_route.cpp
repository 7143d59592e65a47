#include "node/queues/stream/stream_route.h"

#include <algorithm>
#include <vector>

#include "node/queues/queue/queue_stores.h"

namespace warren::broker {

namespace {

constexpr Millis kCopyCheckMs = 100, kCopySearchMs = 500, kBetweenReportsMs = 500;
constexpr Millis kFirstRetryMs = 1'000, kLongestRetryMs = 30'000;
/// A pipe would divide a much longer settlement.
constexpr std::size_t kHeldPerReport = 1 << 15;
constexpr WorkUnits kReconcileCost = 2 * kMicrosecondOfWork;

}  // namespace

// ---- from the leader ----------------------------------------------------------------------------

/// A notice must get through when the client has no room.
std::uint64_t StreamRoute::Subscription::room() const {
  return std::max<std::uint64_t>(client->room(), stage == Stage::local ? 1 : 0);
}

void StreamRoute::Subscription::on_notice(std::string_view bytes) {
  if (const auto notice = decode_loan_notice(bytes)) route.on_notice(*this, *notice);
}

void StreamRoute::Subscription::deliver(const Delivery& delivery) {
  if (!reader.spec.no_ack) reader.held.add(held_at(delivery.position));
  route.known_end_ = std::max(route.known_end_, delivery.position + 1);
  client->deliver(delivery);
}

void StreamRoute::Subscription::cancelled() {
  ConsumerSink& told = *client;
  route.forget(holder);  // This object ends here.
  told.cancelled();
}

void StreamRoute::on_notice(Subscription& subscription, const LoanNotice& notice) {
  known_end_ = std::max(known_end_, notice.end);
  is_recalled_ |= notice.is_paused;
  if (notice.place && subscription.stage == Stage::requested) {
    notice.place->apply_to(subscription.reader);
    subscription.stage = Stage::arrived;
    due_.push_back(subscription.holder);
  }
  want_pump();
}

// ---- from the clients ---------------------------------------------------------------------------

StreamRoute::Subscription* StreamRoute::find(HolderId holder) {
  const auto found = subscriptions_.find(holder);
  return found == subscriptions_.end() ? nullptr : &found->second;
}

const StreamReader& StreamRoute::reader_of(const Subscription& subscription) const {
  if (subscription.stage != Stage::local) return subscription.reader;
  return copy_->readers().all().at(subscription.holder);
}

void StreamRoute::inherit(std::span<const Holding> holdings) {
  for (const Holding& holding : holdings)
    if (holding.claim == Claim::held)
      subscriptions_.try_emplace(holding.holder, *this, holding.holder)
          .first->second.reader.held.add(held_at(holding.position));
}

void StreamRoute::subscribe(ConsumerSpec spec, ConsumerSink& sink,
                            std::function<void(QueueError)> done) {
  auto filter = parse_stream_filter(spec.arguments);
  if (!filter || spec.group) return leader_->subscribe(std::move(spec), sink, std::move(done));
  const HolderId holder = spec.holder;
  Subscription& added = subscriptions_.try_emplace(holder, *this, holder).first->second;
  added.client = added.reader.sink = &sink;
  added.stage = Stage::at_leader;
  added.reader.spec = spec;
  added.reader.filter = std::move(*filter);
  leader_->subscribe(std::move(spec), added,
                     [weak = weak_from_this(), holder, done = std::move(done)](QueueError error) {
                       if (const auto route = weak.lock(); route && error != QueueError::none)
                         route->forget(holder);
                       done(error);
                     });
  // The request travels with the subscription, so the leader need not deliver anything.
  if (Subscription* accepted = find(holder); accepted != nullptr && open_copy())
    request_place(*accepted);
  want_check();
}

void StreamRoute::unsubscribe(HolderId holder, std::function<void()> done) {
  if (Subscription* subscription = find(holder)) {
    report_if_moved(*subscription);
    withdraw(*subscription);
  }
  leader_->unsubscribe(holder, [weak = weak_from_this(), holder, done = std::move(done)] {
    if (const auto route = weak.lock()) route->forget(holder);
    done();
  });
}

void StreamRoute::release(HolderId holder) {
  if (Subscription* subscription = find(holder)) report_if_moved(*subscription);
  leader_->release(holder);
  forget(holder);
}

void StreamRoute::forget(HolderId holder) {
  if (Subscription* subscription = find(holder)) withdraw(*subscription);
  subscriptions_.erase(holder);
  draining_.erase(holder);
}

void StreamRoute::resume(HolderId holder) {
  const Subscription* subscription = find(holder);
  leader_->resume(holder);
  if (subscription == nullptr || subscription->stage != Stage::local) return;
  copy_->readers().resume(holder);
  want_pump();
}

/// The leader knows the end of the stream, and answers when the reports have reached it.
void StreamRoute::request(HolderId holder, const LeaderRequest& request, const OnReply& done) {
  Subscription* const subscription = find(holder);
  if (subscription == nullptr) return leader_->request(holder, request, done);
  report_if_moved(*subscription);
  draining_.insert(holder);
  leader_->request(holder, request,
                   [weak = weak_from_this(), holder, done](const LeaderReply& reply) {
                     if (const auto route = weak.lock(); route && route->draining_.contains(holder))
                       route->draining_.erase(route->draining_.find(holder));
                     done(reply);
                   });
}

void StreamRoute::settle(HolderId holder, std::span<const Position> positions, Settle how,
                         std::string_view) {
  Subscription* subscription = find(holder);
  if (subscription == nullptr) return leader_->settle(holder, positions, how);
  if (subscription->stage == Stage::local) {
    unreported_.ack += copy_->readers().settle(holder, positions);
    return want_pump();
  }
  HeldRing& held = subscription->reader.held;
  for (const Position position : positions) held.take(position);
  if (subscription->client == nullptr && held.empty()) forget(holder);
  leader_->settle(holder, positions, how);
}

// ---- the places of the readers ------------------------------------------------------------------

bool StreamRoute::open_copy() {
  if (copy_ || now() < retry_at_ || !due_.empty()) return copy_ != nullptr;
  const auto copy = routes_.links().stores.open_stream_copy(def().uid, term_);
  if (!copy || !copy->is_valid() || !copy->is_healthy() || copy->index()->next() < due_end_)
    return false;
  copy_ = std::make_shared<CopyReaders>(copy, def().name, routes_.links().memory, unreported_,
                                        [this] { want_pump(); });
  copy->listen(copy_);
  for (const auto& [holder, subscription] : subscriptions_) due_.push_back(holder);
  want_pump();
  return true;
}

void StreamRoute::request_place(Subscription& subscription) {
  subscription.stage = Stage::requested;
  report(subscription, LoanReport::Kind::request);
}

/// Moves readers towards the copy if there is one, and otherwise back to the leader.
void StreamRoute::reconcile_some() {
  bool has_adopted = false;
  TurnBudget& budget = routes_.links().work.budget();
  for (; !due_.empty() && budget.has_room(); budget.pay(kReconcileCost)) {
    Subscription* subscription = find(due_.front());
    due_.pop_front();
    if (subscription == nullptr) continue;
    report_if_moved(*subscription);
    if (subscription->stage == Stage::at_leader && copy_) request_place(*subscription);
    if (subscription->stage != Stage::arrived) continue;
    copy_ ? adopt(*subscription) : give_back(*subscription);
    has_adopted = copy_ != nullptr;
  }
  if (has_adopted && !copy_->has(known_end_)) copy_->refresh();
  if (!due_.empty()) want_pump();
}

void StreamRoute::adopt(Subscription& subscription) {
  copy_->readers().add(std::exchange(subscription.reader, {}));
  subscription.stage = Stage::local;
  leader_->resume(subscription.holder);
  report(subscription, LoanReport::Kind::progress);
}

void StreamRoute::report(Subscription& subscription, LoanReport::Kind kind,
                         std::span<const Position> held) {
  const StreamReader& reader = reader_of(subscription);
  const LoanedPlace place = LoanedPlace::of(reader);
  subscription.reported = {place, reader.held.size()};
  const QueueCounters counts = std::exchange(unreported_, {});
  const LoanReport news{kind,      place, reader.held.size(), counts.deliver, counts.deliver_no_ack,
                        counts.ack};
  leader_->request(subscription.holder,
                   PlaceReport{encode_loan_report(news), {held.begin(), held.end()}}, {});
}

void StreamRoute::report_if_moved(Subscription& subscription) {
  if (subscription.stage != Stage::local) return;
  const StreamReader& reader = reader_of(subscription);
  if (subscription.reported != std::pair(LoanedPlace::of(reader), reader.held.size()))
    report(subscription, LoanReport::Kind::progress);
}

/// The copy serves the reader no longer.
void StreamRoute::withdraw(Subscription& subscription) {
  if (std::exchange(subscription.stage, Stage::detached) != Stage::local) return;
  subscription.reader = copy_->readers().remove(subscription.holder);
  want_pump();  // The cache may have kept a chunk for it.
}

void StreamRoute::give_back(Subscription& subscription) {
  subscription.stage = Stage::at_leader;
  leader_->resume(subscription.holder);  // This tells the leader how much room the client has.
  std::vector<Position> held;
  subscription.reader.held.each([&](const Held& one) {
    held.push_back(Position{one.position});
    if (held.size() == kHeldPerReport)
      report(subscription, LoanReport::Kind::progress, std::exchange(held, {}));
  });
  report(subscription, LoanReport::Kind::give_back, held);
}

/// Each failure delays the readers, so a copy that keeps failing is tried less and less often.
void StreamRoute::fall_back() {
  for (auto& [holder, subscription] : subscriptions_) {
    if (subscription.stage != Stage::local) continue;
    withdraw(subscription);
    subscription.stage = Stage::arrived;
    due_.push_back(holder);
  }
  copy_.reset();
  if (now() - retry_at_ > kLongestRetryMs) retry_pause_ = 0;
  retry_pause_ = std::clamp(2 * retry_pause_, kFirstRetryMs, kLongestRetryMs);
  retry_at_ = now() + retry_pause_;
}

// ---- turns and time -----------------------------------------------------------------------------

void StreamRoute::want_pump() {
  if (!std::exchange(is_pump_wanted_, true)) routes_.want_pump(weak_from_this());
}

void StreamRoute::want_check() {
  const Millis at = now() + (copy_ ? kCopyCheckMs : kCopySearchMs);
  if (check_at_ == 0 || at < check_at_) routes_.want_timer(weak_from_this(), check_at_ = at);
}

void StreamRoute::pump() {
  is_pump_wanted_ = false;
  has_moved_ = true;
  reconcile_some();
  const bool is_recalled = std::exchange(is_recalled_, false);
  if (copy_ && (is_recalled || !copy_->pump(routes_.links().work.budget()))) fall_back();
  for (const HolderId holder : draining_) report_if_moved(subscriptions_.at(holder));
  if (copy_ && copy_->readers().budget().awaited() && refill_at_ == 0)
    routes_.want_timer(weak_from_this(), refill_at_ = now());  // It fires in the next turn.
  want_check();
}

void StreamRoute::on_timer(Millis now) {
  if (refill_at_ != 0 && refill_at_ <= now) {
    refill_at_ = 0;
    if (copy_ && copy_->readers().budget().refill()) want_pump();
  }
  if (check_at_ == 0 || check_at_ > now) return;
  check_at_ = 0;
  subscriptions_.empty() ? copy_.reset() : check();
}

/// The checks rest while the copy serves all readers and has nothing to do.
void StreamRoute::check() {
  if (copy_ && !copy_->check(due_end_)) fall_back();
  const bool has_copy = open_copy();
  due_end_ = known_end_;
  if (!has_copy) return want_check();
  if (now() >= report_at_ && due_.empty()) {
    const std::vector<HolderId> moved = copy_->readers().take_moved();
    due_.assign(moved.begin(), moved.end());
    reconcile_some();
    report_at_ = now() + kBetweenReportsMs;
    has_moved_ = false;
    copy_->readers().shrink_if_idle();
  }
  if (has_moved_ || !copy_->is_idle() || !copy_->has(known_end_)) want_check();
}

}  // namespace warren::broker

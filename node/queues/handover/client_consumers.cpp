#include "node/queues/handover/client_consumers.h"

#include <algorithm>

#include "base/bound.h"

namespace warren::broker {

namespace {

using ConsumerState = ClientConsumer::State;

constexpr Bound<std::size_t> kCancelledInSlice{"cancelled consumers", 512, 1};
constexpr Millis kDrainPeriodMs = 5'000, kDrainCheckMs = 50;

}  // namespace

ClientConsumer* ClientConsumers::find(HolderId holder) {
  const auto found = all_.find(holder);
  return found == all_.end() ? nullptr : &found->second;
}

ClientConsumer& ClientConsumers::consumer_of(HolderId holder) {
  return all_.try_emplace(holder, *this, proxy_, holder).first->second;
}

void ClientConsumers::drop_if_idle(HolderId holder) {
  if (const auto found = all_.find(holder); found != all_.end() && found->second.is_idle())
    all_.erase(found);
}

template <class F>
void ClientConsumers::each(const F& visit) {
  for (auto at = all_.begin(); at != all_.end();) {
    const HolderId holder = at->first;
    visit(at->second);
    at = all_.upper_bound(holder);
  }
}

// ---- from the clients ---------------------------------------------------------------------------

ClientConsumer& ClientConsumers::add(ConsumerSpec spec, ConsumerSink& sink,
                                     ClientConsumer::OnAnswer done) {
  if (all_.empty()) rights_.checked = lapses();
  ClientConsumer& consumer = consumer_of(spec.holder);
  consumer.subscribe(std::move(spec), sink, std::move(done));
  return consumer;
}

/// An answer that has waited through a pause of this node may be outdated, so the get is repeated.
void ClientConsumers::get(HolderId holder, bool no_ack,
                          std::function<void(const GetResult&)> done) {
  gets_.emplace(proxy_.epoch_, holder);
  auto on_answer = [this, holder, no_ack, known = lapses(), epoch = proxy_.epoch_,
                    done = std::move(done)](const GetResult& got) {
    (void)gets_.extract({epoch, holder});
    const bool is_from_former = epoch != proxy_.epoch_ && proxy_.attached_;
    if (is_from_former) host_.want_proxy_pump(proxy_.def_->uid, 0);  // The drain may be complete.
    if (!got.delivery)
      return is_from_former && got.error == QueueError::home_down ? proxy_.get(holder, no_ack, done)
                                                                  : done(got);
    const bool is_overdue = is_from_former && host_.steady_ms() >= drain_.until;
    if (is_overdue || ((proxy_.way_.remote || is_from_former) && known != lapses())) {
      send_settlement(holder, {&got.delivery->position, 1}, Settle::unseen, {});
      return proxy_.get(holder, no_ack, done);
    }
    const Holding holding = consumer_of(holder).hold(*got.delivery);
    if (is_from_former)
      tell_leader([this, holding](QueueEndpoint&) { send_further_report({holding}); });
    done(got);
  };
  proxy_.way_.queue->get(holder, no_ack, std::move(on_answer));
}

/// The ways to former leaders still point to the consumer, and must not call it when it has ended.
void ClientConsumers::withdraw(HolderId holder) {
  if (former_) former_->release(holder);
  if (!proxy_.attached_ && proxy_.way_.queue) proxy_.way_.queue->release(holder);
}

void ClientConsumers::withdraw_all() {
  if (!proxy_.way_.queue) return;
  for (const auto& [holder, consumer] : all_) proxy_.way_.queue->release(holder);
}

void ClientConsumers::release(HolderId holder) {
  withdraw(holder);
  std::erase_if(gets_, [holder](const auto& get) { return get.second == holder; });
  auto gone = all_.extract(holder);
  HeldRing held = gone ? gone.mapped().release() : HeldRing();
  if (!held.empty() && !is_stream() && !proxy_.deleted_) {
    Settle how =
        proxy_.def().level >= metadata::CompatLevel::v4_3 ? Settle::failed : Settle::requeue;
    if (held.size() > 1 && host_.has_fair_delivery_limit()) how = Settle::abandoned;
    if (gone.mapped().is_interrupted() && host_.has_fair_delivery_limit())
      how = Settle::interrupted;
    const std::size_t before = settlements_.weight();
    settlements_.returns().add_all(std::move(held), how);
    note_remembered(before);
  }
  if (proxy_.serving_ || gone)
    tell_leader([holder](QueueEndpoint& leader) { leader.release(holder); });
}

void ClientConsumers::hand_over(HolderId holder, const HandOver& request) {
  ClientConsumer* const leaving = find(holder);
  if (leaving == nullptr) return;
  leaving->hand_over(request.positions, consumer_of(request.heir));
  drop_if_idle(holder);
  drop_if_idle(request.heir);
  tell_leader([holder, request](QueueEndpoint& leader) { leader.request(holder, request, {}); });
}

// ---- settlements --------------------------------------------------------------------------------

void ClientConsumers::tell_leader(LeaderCall call) {
  if (proxy_.serving_)
    call(*proxy_.way_.queue);
  else if (proxy_.attached_)
    deferred_.push_back(std::move(call));
}

void ClientConsumers::send_settlement(HolderId holder, std::span<const Position> positions,
                                      Settle how, std::string_view headers) {
  if (proxy_.serving_) return proxy_.way_.queue->settle(holder, positions, how, headers);
  tell_leader([holder, how, kept = std::vector(positions.begin(), positions.end()),
               added = std::string(headers)](QueueEndpoint& leader) {
    leader.settle(holder, kept, how, added);
  });
}

void ClientConsumers::note_remembered(std::size_t weight_before) {
  constexpr std::size_t kStep = PendingSettlements::kWorthAsking;
  if (weight_before == 0) host_.want_ticks(proxy_.def_->uid);
  if (weight_before / kStep != settlements_.weight() / kStep)
    host_.want_proxy_pump(proxy_.def_->uid, 0);
}

void ClientConsumers::ask_for_confirmation() {
  if (awaits_confirmation_ || settlements_.weight() == 0 || !proxy_.check_session()) return;
  for (auto& [holder, consumer] : all_)
    consumer.send_acknowledgements();  // The answer must cover them.
  awaits_confirmation_ = true;
  settlements_.mark_asked();
  proxy_.way_.queue->ask_settled([this, epoch = proxy_.epoch_](const Asked<bool>& answer) {
    if (epoch != proxy_.epoch_) return;
    if (answer.error == QueueError::home_down) return proxy_.lose_leader();
    forget_confirmed();
  });
}

void ClientConsumers::forget_confirmed() {
  const bool was_full = !settlements_.has_room();
  settlements_.forget_asked();
  awaits_confirmation_ = false;
  if (settlements_.weight() >= PendingSettlements::kWorthAsking)
    host_.want_proxy_pump(proxy_.def_->uid, 0);
  if (was_full) each([](ClientConsumer& consumer) { consumer.resume(); });
}

// ---- changes of leader --------------------------------------------------------------------------

bool ClientConsumers::begin_drain(const LeaderWay& next) {
  const auto can_drain = [&](const pipe::RemoteQueue& way) {
    return answers(way) && (!next.remote || &next.remote->link() != &way.link());
  };
  if (former_) {  // The consumers have not subscribed at the leader in between.
    if (!can_drain(*former_)) end_drain();
    return false;
  }
  const auto& current = proxy_.way_.remote;
  if (!proxy_.serving_ || is_stream() || !current || !can_drain(*current)) return false;
  for (auto& [holder, consumer] : all_)
    if (consumer.begin_drain()) former_ = current;
  if (has_gets_of(proxy_.epoch_)) former_ = current;
  if (!former_) return false;
  const Millis now = host_.steady_ms();
  drain_ = {now + drain_period_ms(), now + drain_period_ms() / 5, proxy_.epoch_};
  want_pump_at(0, now + kDrainCheckMs);
  return true;
}

Millis ClientConsumers::drain_period_ms() const { return std::min(kDrainPeriodMs, grace_ms() / 2); }

/// Each report restarts the new leader's wait, so a drain lasts as long as a slow link needs. The
/// probe ends it even if the former leader does not know that it is deposed.
void ClientConsumers::renew_drain(Millis now) {
  drain_.renew_at = now + drain_period_ms() / 5;
  if (!std::exchange(drain_.has_probe, true))
    former_->ask_depth([this](const Asked<QueueDepth>&) { note_drained(); });
  send_further_report();
  proxy_.way_.queue->ask_depth([this, now, epoch = proxy_.epoch_](const Asked<QueueDepth>& answer) {
    if (epoch != proxy_.epoch_ || answer.error != QueueError::none || !former_ ||
        host_.steady_ms() >= drain_.until)
      return;
    drain_.until = now + drain_period_ms();
    detached_since_ = now;
  });
}

/// Requires: the leader serves.
void ClientConsumers::send_further_report(std::vector<Holding> holdings) {
  Attachment report{0, 0, std::move(holdings)};
  report_waiting(report);
  // Only the last report releases the unclaimed messages, and others may have been deferred.
  report.subscribers.is_draining = owes_report_ = true;
  host_.attach(proxy_.leader_, proxy_.def_->uid, proxy_.term_, std::move(report));
}

/// A deposed leader cancels its consumers behind all of its deliveries.
void ClientConsumers::note_drained() {
  drain_.is_complete = true;
  host_.want_proxy_pump(proxy_.def_->uid, 0);
}

bool ClientConsumers::has_gets_of(std::uint64_t epoch) const {
  const auto first = gets_.lower_bound({epoch, 0});
  return first != gets_.end() && first->first == epoch;
}

void ClientConsumers::end_drain(bool resubscribes) {
  const auto former = std::exchange(former_, nullptr);
  if (!former) return;
  for (auto& [holder, consumer] : all_) consumer.detach(ConsumerState::draining);
  if (resubscribes) send_last_report();  // It releases the messages of the gets that are repeated.
  former->leave();
  if (resubscribes && proxy_.serving_) resubscribe();
}

void ClientConsumers::on_leader_lost() {
  const auto& remote = proxy_.way_.remote;
  keeps_buffers_ &= !is_stream() && (!remote || answers(*remote)) && !may_have_lapsed();
  if (!detached_since_) detached_since_ = host_.steady_ms();
  deferred_.clear();
  settlements_.unmark_asked();
  awaits_confirmation_ = rights_.is_checking = false;
  for (auto& [holder, consumer] : all_) consumer.detach(ConsumerState::attached);
}

void ClientConsumers::report(Attachment& attachment) {
  for (auto& [holder, consumer] : all_) consumer.report_held(attachment.holdings);
  report_waiting(attachment);
  settlements_.claim(attachment.holdings);
}

/// Reports the consumers that have yet to subscribe, and their buffers once those are complete.
void ClientConsumers::report_waiting(Attachment& attachment) {
  attachment.subscribers.ever = had_consumer_;
  attachment.subscribers.is_draining = owes_report_ = former_ != nullptr;
  for (auto& [holder, consumer] : all_) {
    if (!keeps_buffers_ && consumer.state() == ConsumerState::detached) consumer.give_back();
    consumer.report_waiting(attachment);
  }
  for (const Holding& holding : attachment.holdings)
    inherited_below_ = std::max(inherited_below_, holding.position + 1);
}

/// Any of these calls may bring about the loss of the leader.
void ClientConsumers::on_served() {
  const std::uint64_t epoch = proxy_.epoch_;
  const auto leader = proxy_.way_.queue;
  rights_.checked = lapses();
  for (const LeaderCall& call : std::exchange(deferred_, {})) call(*leader);
  if (epoch == proxy_.epoch_) settlements_.repeat(*leader);
  if (epoch == proxy_.epoch_ && !former_) resubscribe();
  host_.want_ticks(proxy_.def_->uid);
}

void ClientConsumers::send_last_report() {
  if (!owes_report_) return;
  Attachment rest{0, 0, {}};
  report_waiting(rest);
  host_.attach(proxy_.leader_, proxy_.def_->uid, proxy_.term_, std::move(rest));
}

void ClientConsumers::resubscribe() {
  send_last_report();
  const Millis now = host_.steady_ms();
  const Millis detached_ms = now - std::exchange(detached_since_, std::nullopt).value_or(now);
  keeps_buffers_ = true;
  each([this, detached_ms, epoch = proxy_.epoch_](ClientConsumer& consumer) {
    if (epoch != proxy_.epoch_ || consumer.state() != ConsumerState::detached) return;
    // The leader counts the grace from the start of a silence, which was before this node noticed.
    if (consumer.buffered_bytes() != 0 && detached_ms > grace_ms() / 2) consumer.give_back();
    consumer.attach();
  });
}

void ClientConsumers::judge_interruptions() {
  const std::uint64_t seen = std::exchange(rights_.judged, interruptions_.count());
  const Millis longest = interruptions_.longest_since(seen, proxy_.leader_);
  if (longest != 0 && longest > grace_ms()) ++rights_.lapses;
}

/// After a lapse, the deliveries in this node's sockets and buffers may belong to others.
/// They are still its own if the leader answers a new question in the same session.
void ClientConsumers::check_rights() {
  if (!proxy_.serving_ || has_rights() || std::exchange(rights_.is_checking, true)) return;
  proxy_.way_.queue->ask_depth(
      [this, epoch = proxy_.epoch_, known = lapses()](const Asked<QueueDepth>& answer) {
        if (answer.error == QueueError::home_down && epoch == proxy_.epoch_) proxy_.lose_leader();
        if (epoch != proxy_.epoch_) return;
        rights_.is_checking = false;
        rights_.checked = known;
        each([](ClientConsumer& consumer) { consumer.resume(); });
      });
}

// ---- ends ---------------------------------------------------------------------------------------

void ClientConsumers::answer_subscriptions(bool may_wait) {
  each([may_wait](ClientConsumer& consumer) { consumer.answer_in_outage(may_wait); });
}

void ClientConsumers::cancel_all() {
  forget_former();
  end_drain();
  each([](ClientConsumer& consumer) { consumer.end(QueueError::home_down); });
}

void ClientConsumers::dismiss_all() {
  each([](ClientConsumer& consumer) { consumer.dismiss(); });
}

void ClientConsumers::flush_buffers() {
  for (auto& [holder, consumer] : all_) consumer.flush_buffer();
}

void ClientConsumers::abandon(QueueError why) {
  end_drain();
  for (auto& [holder, consumer] : all_) consumer.forget_held();
  settlements_ = {};
  each([why](ClientConsumer& consumer) { consumer.end(why); });
}

bool ClientConsumers::are_many() const { return all_.size() > kCancelledInSlice && !is_stream(); }

bool ClientConsumers::abandon_some() {
  end_drain();
  for (std::size_t n = 0; n < kCancelledInSlice && !all_.empty(); ++n) {
    auto& [holder, consumer] = *all_.begin();
    withdraw(holder);
    consumer.forget_held();
    consumer.end(QueueError::gone);
  }
  settlements_ = {};
  return !all_.empty();
}

// ---- turns and time -----------------------------------------------------------------------------

void ClientConsumers::want_pump(HolderId holder) {
  if (due_.empty()) host_.want_proxy_pump(proxy_.def_->uid, 0);
  due_.push_back(holder);
}

void ClientConsumers::want_pump_at(HolderId holder, Millis at) {
  timers_.emplace(at, holder);
  host_.want_proxy_pump(proxy_.def_->uid, timers_.begin()->first);
}

void ClientConsumers::pump() {
  const Millis now = host_.steady_ms();
  const auto is_draining = [](const auto& one) {
    return one.second.state() == ConsumerState::draining;
  };
  if (former_ && (drain_.is_complete || now >= drain_.until || !answers(*former_) ||
                  (std::ranges::none_of(all_, is_draining) && !has_gets_of(drain_.epoch))))
    end_drain(proxy_.serving_);
  if (former_ && proxy_.serving_ && now >= drain_.renew_at) renew_drain(now);
  while (!timers_.empty() && timers_.begin()->first <= now)
    due_.push_back(timers_.extract(timers_.begin()).value().second);
  if (former_ && timers_.empty()) timers_.emplace(now + kDrainCheckMs, 0);
  if (!timers_.empty()) host_.want_proxy_pump(proxy_.def_->uid, timers_.begin()->first);
  if (!due_.empty()) check_rights();
  for (const HolderId holder : std::exchange(due_, {}))
    if (ClientConsumer* consumer = find(holder)) consumer->pump(now);
  if (settlements_.weight() >= PendingSettlements::kWorthAsking) ask_for_confirmation();
}

bool ClientConsumers::tick() {
  ask_for_confirmation();
  if (awaits_confirmation_ || settlements_.weight() != 0) return true;
  settlements_ = {};
  for (auto& [holder, consumer] : all_) consumer.shrink();
  return false;
}

}  // namespace warren::broker

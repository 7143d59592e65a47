#include "node/queues/group/group_queue.h"

#include <algorithm>
#include <utility>

#include "node/message/return_counts.h"
#include "node/queues/group/leader_gets.h"
#include "node/queues/handover/pending_returns.h"

namespace warren::broker {

namespace {

/// A leader commits an acknowledgement, or is deposed, long before this has passed: for those that cannot say when.
constexpr Millis kSettledKept = 3'000;
/// A leader without a majority steps down long before this has passed.
constexpr Millis kTermKept = 3'000;
/// So many acknowledgements are worth a question of their own; fewer wait for the next tick.
constexpr std::size_t kSettledAsk = 1 << 13;
/// A queue that knows no leader asks again at this interval.
constexpr Millis kAskEvery = 1'000;
/// A leader that is cut off steps down within this time after the next one began to serve.
constexpr Millis kFormerLeaderAnswers = 3'000;

/// Its client wants to hear of another leader rather than go on.
bool ends_with_leader(const ConsumerSpec& spec) {
  const FieldValue* const ends = spec.arguments.find("x-cancel-on-ha-failover");
  return ends != nullptr && ends->as_bool().value_or(false);
}

/// Takes the leader's answer for a consumer whose client has already been told that it consumes.
std::function<void(QueueError)> cancel_if_refused(ConsumerSink* sink) {
  return [sink](QueueError error) {
    if (error != QueueError::none) sink->cancelled();
  };
}

/// Only a leader can grant exclusive use, or fix a position that depends on the end of a stream.
bool needs_answer_of_leader(const metadata::QueueDef& def, const ConsumerSpec& spec) {
  if (def.type != metadata::QueueType::stream) return spec.exclusive && def.type == metadata::QueueType::classic;
  const FieldValue* offset = spec.arguments.find("x-stream-offset");
  return offset == nullptr || offset->as_string().value_or("first") != "first";
}

/// The positions of a stream stay with its messages, so the next leader goes on at `stream_next`, unless that is 0.
ConsumerSpec resumed_spec(ConsumerSpec spec, bool again, Position stream_next) {
  spec.again = again;
  if (stream_next != 0) spec.arguments.set("x-stream-offset", FieldValue(static_cast<std::int64_t>(stream_next - 1)));
  return spec;
}

Held held_by_client(const Delivery& delivery) {
  Held held{};
  held.position = delivery.position;
  held.body_bytes = static_cast<std::uint32_t>(delivery.message.body_size());
  held.counts = ReturnCounts{delivery.delivery_count, delivery.failed_count}.encode();
  return held;
}

}  // namespace

GroupQueue::GroupQueue(metadata::SharedQueueDef def, GroupQueueHost& host)
    : def_(std::move(def)), host_(host), since_(host.steady_ms()) {
  host_.leader_lost(def_->uid);
  host_.want_ticks(def_->uid);
}

GroupQueue::~GroupQueue() {
  for (Sending& sending : outbox_.all)
    if (sending.sent) sending.sent->abandon();
}

// ---- who leads ------------------------------------------------------------------------------------------

std::optional<Attachment> GroupQueue::on_leads(std::uint64_t member, std::uint64_t term, LeaderWay way) {
  // force_recover may go on from a copy that missed the terms of the lost ones. So the last term
  // binds this node only while a deposed leader could still take itself for the leader.
  const bool term_is_over =
      !serving_ && (attached_ ? given_up_ : host_.steady_ms() - since_ >= kTermKept);
  if (term_is_over && member != leader_) term_ = 0;
  // Who asks twice before it serves has lost with a session what it was told.
  const bool again = term == term_ && attached_;
  if (deleted_ || term < term_ || (again && serving_)) return std::nullopt;
  if (!again) {
    leave_way();
    leader_ = member;
    out_of_touch_ = false;
    term_ = term;
    way_ = std::move(way);
    attached_ = true;
  }
  Attachment out;
  out.incarnation = host_.origin().incarnation;
  out.first = awaited_ = outbox_.all.empty() ? next_sequence_ : outbox_.all.front().sequence;
  for (const auto& [holder, relay] : relays_) {
    relay->held.each([this, &out, holder = holder](const Held& held) {
      asked_.inherited_below = std::max<Position>(asked_.inherited_below, held.position + 1);
      out.holdings.push_back({holder, held.position, held.body_bytes, held.counts});
    });
    if (!relay->spec) continue;
    // The client of one that ends will most likely subscribe another.
    const bool goes_on = relay->asked || !ends_with_leader(*relay->spec);
    out.subscribers.add({relay->active && goes_on ? holder : 0, 1, goes_on && !relay->asked ? 1U : 0U});
  }
  out.subscribers.ever = had_consumer_;
  if (asked_.returns) asked_.returns->claim(!way_.remote || way_.remote->takes_counts(), out.holdings);
  out.holdings.insert(out.holdings.end(), settled_.begin(), settled_.end());
  return out;
}

void GroupQueue::on_serves(std::uint64_t member, std::uint64_t term, const std::shared_ptr<QueueEndpoint>& queue) {
  if (deleted_ || member != leader_ || term != term_ || !attached_ || serving_) return;
  if (queue) way_.queue = queue;
  serving_ = true;
  host_.leader_found(def_->uid, host_.steady_ms() - since_);
  leave_line();
  if (const auto from = std::exchange(served_by_, member); from != 0 && from != member)
    host_.leader_changed(*def_, from, member, term, host_.steady_ms() - since_);
  since_ = host_.steady_ms();  // while it is served: since when
  if (std::exchange(given_up_, false)) host_.reachable_changed();
  const std::uint64_t epoch = ++epoch_;
  // Whatever a call brings about, all that is left goes on only while this leader does. What is published meanwhile
  // goes behind.
  sending_again_ = true;
  for (const Ending& ending : std::exchange(endings_, {}))
    ending.position == 0 ? way_.queue->release(ending.holder) : way_.queue->settle(ending.holder, {&ending.position, 1}, ending.how, ending.headers);
  reject_again();
  if (const auto returns = asked_.returns; returns && epoch == epoch_) returns->settle_claimed(*std::shared_ptr(way_.queue));
  // Before the publishes: a queue that refuses beyond a limit takes what a consumer waits for.
  std::vector<HolderId> consumers;
  for (const auto& [holder, relay] : relays_)
    if (relay->spec) consumers.push_back(holder);
  for (const HolderId holder : consumers) {
    const auto found = relays_.find(holder);
    if (epoch == epoch_ && found != relays_.end() && found->second->spec) attach_consumer(holder, *found->second);
  }
  if (epoch == epoch_) send_unsent();
  sending_again_ = false;
  if (epoch == epoch_) repeat_requests();
}

void GroupQueue::repeat_requests() {
  if (!serving_ || outbox_.is_replaying) return;
  const std::uint64_t epoch = epoch_;
  for (std::size_t n = waiting_.size(); n > 0 && epoch == epoch_ && !waiting_.empty(); --n) {
    const auto again = std::move(waiting_.front().again);
    waiting_.pop_front();
    again();
  }
}

/// Another leads: the former one is let go of, also when it is there still.
void GroupQueue::leave_way() {
  lose_leader();
  if (way_.remote) {
    way_.remote->leave();
  } else if (way_.queue) {
    for (const auto& [holder, relay] : relays_) way_.queue->release(holder);
  }
  way_ = {};
}

/// Its node, its session or its term has ended; the next one says so itself.
void GroupQueue::lose_leader() {
  if (!attached_) return;
  attached_ = false;
  endings_.clear();
  outbox_.is_replaying = false;
  ++epoch_;
  if (!std::exchange(serving_, false)) return;
  host_.leader_lost(def_->uid);
  host_.want_ticks(def_->uid);
  settled_.insert(settled_.end(), asked_.settled.begin(), asked_.settled.end());
  if (asked_.returns) asked_.returns->unmark_asked();
  forget_asked();
  since_ = host_.steady_ms();
  for (Sending& sending : outbox_.all) {
    if (!sending.sent) continue;
    sending.sent->abandon();
    sending.sent.reset();
    host_.waiting_for_leader(bytes_of(sending));
  }
  if (turn_ == QueueTurn::admitted) leave_line();
  if (turn_ == QueueTurn::none) wait_for_turn();
}

bool GroupQueue::tick() {
  const Millis now = host_.steady_ms();
  if (asked_.forget_at != 0 && now >= asked_.forget_at) forget_asked();
  ask_for_settled();
  if (outbox_.is_replaying) {
    send_unsent();
    repeat_requests();
  }
  if (deleted_) return false;
  // The former leader may still answer declares, which renew x-expires. This leader hears of none of them.
  const bool renews = serving_ && !way_.remote && term_ > 1 && def_->replicas.size() > 1 &&
                      def_->type == metadata::QueueType::classic && now - since_ < kFormerLeaderAnswers;
  if (renews) {
    way_.queue->touched();
    return true;
  }
  if (serving_ && !asked_.open && settled_.empty() && !asked_.returns) {
    outbox_.all.rest();
    for (const auto& [holder, relay] : relays_) relay->held.shrink();
    relays_.rest();
    waiting_.rest();
    asked_.settled.shrink_to_fit();
    settled_.shrink_to_fit();
    return false;
  }
  if (serving_) return true;
  if (now - std::max(since_, asked_who_leads_) >= kAskEvery && host_.waiting_queues().may_ask_idly()) {
    asked_who_leads_ = now;
    host_.ask_who_leads(def_->uid);
  }
  if (given_up_ || !host_.is_overdue(def_->uid, since_)) return true;
  leave_line();
  given_up_ = true;
  host_.reachable_changed();
  fail_publishes();
  answer_subscribes();
  for (const auto& [holder, relay] : relays_)
    if (relay->spec) relay->sink->deactivated();  // a leader that this node cannot reach may have chosen another
  for (const Waiting& each : std::exchange(waiting_, {})) each.give_up();  // who asks from now on hears it at once, too
  return true;
}

void GroupQueue::wait(std::function<void()> again, std::function<void()> give_up, HolderId holder) {
  if (refuses()) return give_up();
  waiting_.push_back({holder, std::move(again), std::move(give_up)});
  enter_line(QueueTurn::single);
}

/// A queue that was given up is waited for again when it has a new chance of a leader.
bool GroupQueue::refuses() {
  given_up_ = !reachable();
  return given_up_;
}

// ---- consuming ------------------------------------------------------------------------------------------

void GroupQueue::Relay::deliver(const Delivery& delivery) {
  if (spec && !spec->no_ack) {
    held.add(held_by_client(delivery));
  } else if (spec) {
    queue_.remember_settled(delivery.position, static_cast<std::uint32_t>(delivery.message.body_size()));
  }
  next = delivery.position + 1;
  sink->deliver(delivery);
}

void GroupQueue::Relay::activated() {
  active = told_active = true;
  if (spec) sink->activated();
}

void GroupQueue::Relay::deactivated() {
  active = told_active = false;
  if (spec) sink->deactivated();
}

GroupQueue::Relay& GroupQueue::relay_of(HolderId holder) {
  auto& relay = relays_[holder];
  if (!relay) relay = std::make_unique<Relay>(*this);
  return *relay;
}

void GroupQueue::drop_if_idle(HolderId holder) {
  const auto found = relays_.find(holder);
  if (found != relays_.end() && !found->second->spec && found->second->held.empty()) relays_.erase(found);
}

/// The way to a leader that is lost still knows the relays, and tells them so: of one that goes it must not.
void GroupQueue::forget_at_lost(HolderId holder) {
  if (!attached_ && way_.queue) release_at(way_, holder);
}

void GroupQueue::remember_settled(Position position, std::uint32_t body_bytes, HolderId holder) {
  if (is_stream()) return;
  if (settled_.empty()) host_.want_ticks(def_->uid);
  settled_.push_back({holder, position, body_bytes});
  if (settled_.size() % kSettledAsk == 0) host_.want_tick_soon(def_->uid);  // this may be within a delivery
}

template <class Add>
void GroupQueue::remember_returns(const Add& add) {
  if (is_stream() || deleted_) return;
  if (!asked_.returns) {
    asked_.returns = std::make_shared<PendingReturns>();
    host_.want_ticks(def_->uid);
  }
  add(*asked_.returns);
  const std::size_t before = std::exchange(asked_.returns_weight, asked_.returns->weight());
  if (before / kSettledAsk != asked_.returns_weight / kSettledAsk) host_.want_tick_soon(def_->uid);
}

/// The new leader has them as held: it may know nothing of a dead letter that the former one was about to send.
void GroupQueue::reject_again() {
  std::vector<Position> rejected;
  for (const Holding& holding : settled_)
    if (holding.holder == kRejected) rejected.push_back(holding.position);
  if (!rejected.empty()) way_.queue->settle(kRejected, rejected, Settle::reject);
}

void GroupQueue::ask_for_settled() {
  if (!serving_ || asked_.open || (settled_.empty() && !asked_.returns)) return;
  if (asked_.returns) asked_.returns->mark_asked();
  asked_.open = true;
  asked_.settled.swap(settled_);  // empty, and as large as it was
  way_.queue->ask_settled([this, epoch = epoch_](const Asked<bool>& answer) {
    if (epoch != epoch_) return;
    if (answer.error == QueueError::home_down) return lose_leader();
    if (answer.value) return forget_asked();
    asked_.forget_at = host_.steady_ms() + kSettledKept;
  });
}

void GroupQueue::forget_asked() {
  const bool waited = !remembers_more();
  asked_.settled.clear();
  if (asked_.returns) asked_.returns->forget_asked();
  asked_.returns_weight = asked_.returns ? asked_.returns->weight() : 0;
  if (asked_.returns_weight == 0) asked_.returns.reset();
  asked_.open = false;
  asked_.forget_at = 0;
  if (!waited || !serving_) return;
  for (const auto& [holder, relay] : relays_)
    if (relay->spec) way_.queue->resume(holder);
}

void GroupQueue::subscribe(ConsumerSpec spec, ConsumerSink& sink, std::function<void(QueueError)> done) {
  (void)is_ready_for_requests();
  if (deleted_) return done(QueueError::gone);
  if (refuses() && !spec.outlasts_outage) return done(QueueError::home_down);
  const HolderId holder = spec.holder;
  Relay& relay = relay_of(holder);
  relay.spec = std::move(spec);
  relay.sink = &sink;
  relay.asked = std::move(done);
  if (given_up_ && needs_answer_of_leader(*def_, *relay.spec)) return;
  if (given_up_) return std::exchange(relay.asked, cancel_if_refused(&sink))(QueueError::none);
  if (!serving_) return enter_line(QueueTurn::single);  // it is attached with the others, when there is a leader
  attach_consumer(holder, relay);
}

/// Libraries give a consumer up if its request takes long, so those that go on waiting are answered if possible.
void GroupQueue::answer_subscribes() {
  std::vector<std::pair<std::function<void(QueueError)>, QueueError>> asked;
  for (auto& [holder, relay] : relays_) {
    if (!relay->asked) continue;
    if (relay->spec && relay->spec->outlasts_outage) {
      if (!needs_answer_of_leader(*def_, *relay->spec))
        asked.emplace_back(std::exchange(relay->asked, cancel_if_refused(relay->sink)), QueueError::none);
      continue;
    }
    forget_at_lost(holder);
    asked.emplace_back(std::exchange(relay->asked, nullptr), QueueError::home_down);
    relay->spec.reset();
  }
  relays_.erase_if([](const auto& entry) { return !entry.second->spec && entry.second->held.empty(); });
  for (const auto& [done, error] : asked) done(error);
}

/// Messages that its client holds stay with it.
ConsumerSink* GroupQueue::forget_consumer(HolderId holder, Relay& relay) {
  ConsumerSink* const sink = relay.sink;
  relay.spec.reset();
  drop_if_idle(holder);
  return sink;
}

void GroupQueue::attach_consumer(HolderId holder, Relay& relay) {
  if (!relay.asked && ends_with_leader(*relay.spec)) {
    had_consumer_ = false;  // its client did not end it
    return forget_consumer(holder, relay)->cancelled();
  }
  relay.told_active = false;
  ConsumerSpec spec = resumed_spec(*relay.spec, !relay.asked, is_stream() ? relay.next : 0);
  way_.queue->subscribe(std::move(spec), relay, [this, holder, epoch = epoch_](QueueError error) {
    const auto found = relays_.find(holder);
    if (epoch != epoch_ || found == relays_.end() || !found->second->spec) return;  // the last: it has left meanwhile
    if (error == QueueError::home_down) return lose_leader();
    const auto asked = std::exchange(found->second->asked, nullptr);
    if (error == QueueError::none) {
      had_consumer_ = true;
      const bool exclusive = def_->type == metadata::QueueType::classic && found->second->spec->exclusive;
      found->second->active = found->second->told_active || exclusive;
      if (!found->second->told_active) found->second->sink->deactivated();
      if (asked) asked(error);
      return;
    }
    ConsumerSink* const sink = forget_consumer(holder, *found->second);
    asked ? asked(error) : sink->cancelled();
  });
}

void GroupQueue::unsubscribe(HolderId holder, std::function<void()> done) {
  const auto found = relays_.find(holder);
  if (found == relays_.end() || !found->second->spec) return done();
  const auto left = [this, holder, done = std::move(done)] {
    if (const auto at = relays_.find(holder); at != relays_.end()) at->second->spec.reset();
    drop_if_idle(holder);
    done();
  };
  if (serving_) return way_.queue->unsubscribe(holder, left);
  forget_at_lost(holder);
  left();
}

void GroupQueue::resume(HolderId holder) {
  if (serving_) way_.queue->resume(holder);
}

void GroupQueue::get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) {
  const GetResult nothing{std::nullopt, 0, deleted_ ? QueueError::gone : QueueError::home_down};
  if (deleted_) return done(nothing);
  const auto again = [this, holder, no_ack, done] { get(holder, no_ack, done); };
  const auto give_up = [done, nothing] { done(nothing); };
  if (!is_ready_for_requests()) return wait(again, give_up, holder);
  get_from(way_, holder, no_ack, [this, holder, no_ack, done, again, give_up](const GetResult& got) {
    if (got.error == QueueError::home_down && !deleted_) {
      lose_leader();
      return wait(again, give_up, holder);
    }
    if (got.delivery) {
      const Held entry = held_by_client(*got.delivery);
      no_ack ? remember_settled(entry.position, entry.body_bytes) : relay_of(holder).held.add(entry);
    }
    done(got);
  });
}

void GroupQueue::settle(HolderId holder, std::span<const Position> positions, Settle how, std::string_view headers) {
  const auto found = relays_.find(holder);
  if (found == relays_.end() || deleted_) return;
  Relay& relay = *found->second;
  const bool is_plain = how == Settle::ack || how == Settle::unseen || (how == Settle::reject && headers.empty());
  const auto kept_headers = headers.empty() ? nullptr : std::make_shared<const std::string>(headers);
  for (const Position position : positions) {
    const std::optional<Held> held = relay.held.take(position);
    if (!held) continue;
    asked_.in_doubt |= !serving_ || position < asked_.inherited_below;
    if (!is_plain)
      remember_returns([&](PendingReturns& returns) { returns.add(*held, how, kept_headers, serving_); });
    else if (how != Settle::unseen)
      remember_settled(position, held->body_bytes, how == Settle::ack ? 0 : kRejected);
    if (attached_ && !serving_) endings_.push_back({holder, position, how, std::string(headers)});
  }
  if (serving_) way_.queue->settle(holder, positions, how, headers);
  drop_if_idle(holder);
}

void GroupQueue::release(HolderId holder) {
  // A get that still waits would take a message for nobody.
  const auto its = [holder](const Waiting& each) { return each.holder != 0 && each.holder == holder; };
  waiting_.erase(std::remove_if(waiting_.begin(), waiting_.end(), its), waiting_.end());
  forget_at_lost(holder);
  const Settle how = def_->level >= metadata::CompatLevel::v4_3 ? Settle::failed : Settle::requeue;
  if (const auto found = relays_.find(holder); found != relays_.end() && !found->second->held.empty())
    remember_returns([&](PendingReturns& returns) { returns.add_all(std::move(found->second->held), how, serving_); });
  const bool had = relays_.erase(holder) != 0;
  if (serving_)
    release_at(way_, holder);
  else if (had && attached_)
    endings_.push_back({holder, 0, Settle::requeue});
}

// ---- the end --------------------------------------------------------------------------------------------

/// Refuses every publish that is still unanswered, because a client that deleted the queue as empty could not know of it.
/// A leader on this node has already answered its publishes, except for those that wait for more discs.
void GroupQueue::on_deleted() {
  if (std::exchange(deleted_, true)) return;
  for (const Sending& sending : outbox_.all)
    if (sending.batch) sending.batch->reject(sending.records, def_->uid, RefusalReason::unavailable);
  leave_way();
  leave_line();
  const auto outbox = std::exchange(outbox_, {}).all;
  const auto waiting = std::exchange(waiting_, {});
  for (const Sending& sending : outbox) {
    if (!sending.batch) continue;
    host_.waiting_for_leader(-bytes_of(sending));
    sending.batch->answered();
  }
  // Who hears of it may close its channel, and with it other consumers of this queue.
  while (!relays_.empty()) {
    const auto relay = std::move(relays_.begin()->second);
    relays_.erase(relays_.begin());
    if (relay->spec) relay->asked ? relay->asked(QueueError::gone) : relay->sink->cancelled();
  }
  for (const Waiting& each : waiting) each.again();  // finds it gone
}

}  // namespace warren::broker

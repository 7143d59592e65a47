#include "node/queues/queue/dispatcher.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "node/queues/queue/delivery/checkout.h"
#include "node/queues/queue/faults/fault_boundary.h"
#include "node/queues/queue/grace/awaited_nodes.h"
#include "node/queues/queue/grace/roster_keeper.h"
#include "node/queues/queue/keys/keyed_delivery.h"
#include "node/queues/queue/returns/suspect_trials.h"

namespace warren::broker {

Dispatcher::Dispatcher(const metadata::QueueDef& def, const KeptSettings& settings, QueueHost& host,
                       Ledger& ledger, QueueEndpoint& queue)
    : state_(def, settings, host, ledger, queue, unready_),
      consumers_(settings->single_active, state_.quorum, state_.weighted || state_.ranked) {
  configure_deliveries();
}

Dispatcher::~Dispatcher() = default;

AwaitedNodes& Dispatcher::awaited() {
  if (!awaited_) awaited_ = std::make_unique<AwaitedNodes>(*this);
  state_.wants_pump = true;
  return *awaited_;
}

/// A mirror removes messages from anywhere in a passive queue, which therefore has no groups.
void Dispatcher::reconcile_groups() {
  const QueueSettings& settings = *state_.settings;
  const bool is_wanted = settings.grouping && !settings.passive && !settings.delays;
  auto& groups = state_.groups;
  if (groups && (!is_wanted || groups->grouping() != *settings.grouping)) {
    groups->restart();
    groups.reset();
  }
  if (is_wanted && !groups) groups = std::make_unique<MessageGroups>(*this, *settings.grouping);
  state_.ready.set_returns_first(state_.quorum && !groups);
}

void Dispatcher::configure_deliveries() {
  reconcile_groups();
  state_.gate.configure(state_, unready_.unacknowledged());
  consumers_.set_balanced(state_.groups || state_.gate.has_limits(), state_.groups.get());
}

// ---- messages come ------------------------------------------------------------------------------

void Dispatcher::recovered(const IntervalSet& live) {
  restore_messages(state_, live);
  state_.gate.note_new_leader();
  enqueuer_.begin_reading();
  state_.wants_pump = true;
}

bool Dispatcher::take_over(TakeOver& rest) {
  state_.leads = true;
  if (!rest.begun() && awaited().expect(rest.reports())) rest.withhold_unclaimed();
  if (!rest.step(state_)) return false;
  unready_.commits().end_take_over();
  state_.gate.note_new_leader();
  if (state_.groups) state_.groups->restart();
  enqueuer_.begin_reading();
  state_.wants_pump = true;
  return true;
}

// ---- consumers ----------------------------------------------------------------------------------

QueueError Dispatcher::subscribe(ConsumerSpec spec, ConsumerSink& sink) {
  const bool is_shut_out = shuts_out(spec);
  if (awaited_ && (spec.again || !is_shut_out)) awaited().note_subscription(spec);
  if (is_shut_out) return why_shut_out();
  Holder& holder = unready_.holders().find_or_add(spec.holder);
  if (holder.consumer != nullptr) return QueueError::in_use;
  state_.had_consumer = true;
  lifetime_.note_use();
  consumers_.add(std::move(spec), sink, holder);
  if (awaited_) awaited_->reconcile();
  state_.window.consumers_changed();
  state_.ledger.pager().set_active(true);
  state_.wants_pump = true;
  return QueueError::none;
}

void Dispatcher::detach_consumer(HolderId id, bool cancelled) {
  if (cancelled) catch_up();
  const Holder* const holder = unready_.holders().find(id);
  const auto consumer = holder == nullptr ? nullptr : consumers_.remove(*holder);
  if (!consumer) return;
  unready_.holders().drop_if_idle(id);
  consumer_left(*consumer, cancelled);
}

void Dispatcher::consumer_left(const Consumer& consumer, bool cancelled) {
  constexpr WorkUnits kConsumerEndCost = 3 * kMicrosecondOfWork;
  // The successor of a single active consumer may be searched among all others.
  const std::size_t searched = state_.settings->single_active && state_.quorum ? consumers_.size() : 0;
  state_.host.turn_budget().pay(kConsumerEndCost + 20 * static_cast<WorkUnits>(searched));
  state_.gate.end_reservation(consumer);
  lifetime_.note_use();
  state_.window.consumers_changed();
  if (state_.leads && consumers_.empty())
    consumers_.note_former({
        consumer.spec.tag, consumer.spec.channel_name, cancelled, state_.host.wall_ms()});
  if (consumers_.empty()) state_.ledger.pager().set_active(false);
  state_.wants_pump = true;  // for the next single active consumer and the expiry timer
  lifetime_.end_if_unused();
}

void Dispatcher::resume(HolderId id) {
  const Holder* const holder = unready_.holders().find(id);
  if (holder == nullptr || holder->consumer == nullptr || !consumers_.renew(*holder->consumer)) return;
  state_.gate.end_reservation(*holder->consumer);
  if (!state_.ready.empty()) state_.wants_pump = true;
}

// ---- delivering ---------------------------------------------------------------------------------

namespace {

/// A large body is sent from its block without a copy.
WorkUnits cost_of_deliveries(std::uint64_t count, std::uint64_t bytes) {
  constexpr std::uint64_t kDeliveryCost = 100, kCopiedBytesMax = 4096, kBytesPerUnit = 8;
  return static_cast<WorkUnits>(count * kDeliveryCost + std::min(bytes, count * kCopiedBytesMax) / kBytesPerUnit);
}

}  // namespace

bool Dispatcher::deliver_stretch(std::uint64_t most) {
  const ReadyIndex::Head head = state_.ready.head();
  Cursor& cursor = state_.cursor_of(head.level);
  Run* run = state_.ledger.open(cursor, head.first);
  state_.ledger.pager().read_ahead();
  const Position limit = run == nullptr ? 0 : state_.window.open(state_, &consumers_, *run, head);
  if (limit <= head.first) {
    wait_for_run(state_, run);
    return false;
  }
  // The first delivery of a turn to a connection costs far more than a further one.
  static constexpr Bound<std::size_t> kManyConsumers{"many consumers", 128, 1};
  Position end = std::min({head.end, run->end(), limit});
  end = head.first + std::min(end - head.first, most);
  if (consumers_.size() > kManyConsumers) end = std::min(end, head.first + kManyConsumers);
  const bool logged = run->logged();
  const bool ttl = departures_.ttl_active();
  const bool marks = state_.marks_deliveries();
  const bool counts = marks || (head.returned && state_.counts_returns());
  const bool screens = state_.may_have_suspects(head.returned);
  const std::uint32_t* offsets = run->sparse ? run->extra->offsets.data() : nullptr;
  const std::uint64_t run_id = cursor.run_id;
  const char* data = run->block->data() + run->base;
  std::uint32_t offset = cursor.offset;

  Delivery d;
  d.block = &run->block;
  d.redelivered = head.returned;
  d.log_entry = run->entry_of_offsets();
  Position p = head.first;
  Position auto_first = p;  // auto-acknowledged, not yet removed from the ledger
  std::uint64_t auto_bytes = 0;
  std::uint64_t bytes = 0, no_ack = 0, with_ack = 0;
  Tally kept_gone;  // persistent ones among them
  bool dead = false;
  Consumer* c = nullptr;
  while (p < end && (c = consumers_.next()) != nullptr) {
    if (offsets != nullptr) offset = offsets[p - run->first] - run->base;
    const MessageView m(data + offset);
    if (ttl && departures_.expired(m, p)) [[unlikely]] {
      dead = true;
      break;
    }
    if (m.record_size() >= ConsumerSink::kSmallBytes &&
        !c->sink->has_memory_for(m.record_size(), marks ? nullptr : run->block.get()))
      continue;
    if (screens && !SuspectTrials::admits(*this, *c, p)) [[unlikely]]
      continue;
    const std::size_t body = m.body_size();
    d.holder = c->spec.holder;
    d.position = p;
    d.message = m;
    d.log_offset = static_cast<std::uint32_t>(m.body().data() - data);
    counts ? c->sink->deliver(CountedDelivery(d, state_)) : c->sink->deliver(d);
    bytes += body;
    if (c->spec.removes_on_delivery()) {
      ++no_ack;
      auto_bytes += body;
      if (logged && (state_.all_kept || m.persistent())) kept_gone.add(1, body);
    } else {
      if (auto_first < p) state_.ledger.remove_span(run_id, auto_first, p - auto_first, auto_bytes);
      auto_first = p + 1;
      auto_bytes = 0;
      Held held = state_.held_of(m, p, head.level, logged);
      held.auto_ack = c->spec.no_ack;
      with_ack += c->spec.no_ack ? 0 : 1;
      unready_.deliver(*c->holder, held);
    }
    consumers_.served(*c);
    ++p;
    offset += static_cast<std::uint32_t>(m.record_size());
  }
  const std::uint64_t n = p - head.first;
  cursor.position = p == run->end() || run->sparse ? 0 : p;  // else the offset stays valid
  cursor.offset = offset;
  if (n != 0) {
    state_.ready.consume(head, n);
    state_.window.note_delivered(n);
    state_.gate.note_delivered(n);
    state_.host.turn_budget().pay(cost_of_deliveries(n, bytes));
    state_.ready_bytes -= bytes;
    state_.counters().deliver_no_ack += no_ack;
    state_.counters().deliver += with_ack;
    if (head.returned) state_.counters().redeliver += n;
    if (kept_gone.count != 0) state_.persistent.sub(kept_gone.count, kept_gone.bytes);
    if (auto_first < p) state_.ledger.remove_span(run_id, auto_first, p - auto_first, auto_bytes);
  }
  if (dead) {
    const Step step = departures_.expire_heads();
    if (step != Step::done) return false;
  }
  return true;
}

bool Dispatcher::pump() {
  state_.wants_pump = false;
  state_.waits = false;
  if (state_.groups) state_.groups->begin_turn();
  if (state_.trials) state_.trials->begin_turn();
  if (state_.ready.is_sorting()) state_.ready.sort_some(state_.host.turn_budget());
  state_.now_wall = state_.host.wall_ms();
  state_.now_steady = state_.host.steady_ms();
  const bool is_purging = unready_.carry_on();
  if (awaited_) awaited_->reconcile();
  if (awaited_ && !unready_.is_settling()) awaited_->purges().advance();
  if (awaited_ && awaited_->empty()) awaited_.reset();
  state_.had_its_turn = is_reordering() || is_purging;
  state_.wants_pump |= state_.had_its_turn;
  if (state_.ledger.failed()) return gets_.serve(), false;
  unready_.commits().pump();
  const bool all_read = enqueuer_.read_backlog(*this);
  if (state_.settings->passive) return state_.wants_pump;
  if (state_.auto_delete && !consumers_.empty()) state_.log_had_consumer();
  RosterKeeper(*this).enter_consumers();
  if (DelaySchedule* delayed = enqueuer_.delayed()) {
    if (all_read) delayed->pump();  // an unread message may be the first that is due
    delayed->charge_memory();
    return state_.wants_pump;
  }
  unready_.wake_due();
  bool bound = false;
  departures_.pump_restored();
  if (departures_.ttl_active()) bound |= departures_.expire_heads() == Step::bound;
  if (!gets_.empty()) gets_.serve();  // consumers had their turn before these began to wait
  const bool awaited = !bound && (deliver_ready() || !gets_.empty());
  Step dropping = Step::done, expiring = Step::done;
  if (!lifetime_.expects_consumers()) {
    if (departures_.over_length(0, 0) &&
        (!awaited || (state_.groups && KeyedDelivery(*this).is_head_blocked())))
      dropping = departures_.enforce_length();
    if (!awaited) departures_.end_grace();
  }
  if (departures_.ttl_active()) {
    expiring = departures_.expire_heads();
    if (unready_.waiting_count() + unready_.unacknowledged().count + unready_.count<MessageState::dying>() == 0)
      state_.ledger.no_expiration();
  }
  bound |= dropping == Step::bound || expiring == Step::bound;
  state_.departures_behind = dropping != Step::done || expiring != Step::done;
  state_.late_arrivals = 0;
  if (state_.settings->is_remainder || state_.is_sealed()) [[unlikely]] lifetime_.wind_up();
  state_.had_its_turn |= bound;
  state_.wants_pump |= state_.had_its_turn;
  return state_.had_its_turn;
}

/// Returns true if a consumer is waiting for the head message to be read or committed. The length
/// limit must then not drop what that consumer would already have, and a message with a TTL of 0
/// must not expire at the end of the turn.
bool Dispatcher::deliver_ready() {
  if (consumers_.review_nodes(state_.host)) state_.wants_pump = true;
  state_.gate.begin_deliveries(awaited_ && consumers_.is_balanced() &&
                               !state_.settings->single_active && awaited_->has_resubscribing());
  if (is_reordering() || (awaited_ && awaited_->delays_deliveries())) return consumers_.any_listed();
  RosterKeeper(*this).enter_consumers();
  const bool waits = (state_.trials && state_.trials->deliver_prime_suspect()) ||
                     (state_.groups ? KeyedDelivery(*this).deliver() : deliver_in_order());
  if (state_.trials) [[unlikely]]
    SuspectTrials::end_deliveries(*this);
  return waits;
}

bool Dispatcher::deliver_in_order() {
  // The deliveries have half a slice even if the queue's other work has used the budget.
  const TurnBudget& budget = state_.host.turn_budget();
  const WorkUnits assured_until = budget.spent() + kSliceOfWork / 2;
  while (state_.gate.is_open() && !state_.ready.empty() && consumers_.next() != nullptr) {
    const std::uint64_t room = state_.gate.room_for(*consumers_.next());
    if (room == 0) break;
    if (!budget.has_room() && budget.spent() >= assured_until) {
      state_.wants_pump = true;
      return true;
    }
    if (!deliver_stretch(room)) return true;
  }
  return false;
}

void Dispatcher::catch_up() {
  state_.now_wall = state_.host.wall_ms();
  state_.now_steady = state_.host.steady_ms();
  if (state_.ready.empty() || consumers_.next() == nullptr || state_.ledger.failed()) return;
  if (state_.settings->passive) return;
  if (!departures_.ttl_active() || departures_.expire_heads() == Step::done) deliver_ready();
}

void Dispatcher::on_dead_letter(Position p, bool accepted) {
  const auto attempt = state_.outbox().end_attempt(p, accepted);
  if (!attempt) return;
  switch (attempt->kind) {
    case TransferKind::letter: return unready_.dead_letters().on_answer(p, accepted);
    case TransferKind::due: return accepted ? enqueuer_.delayed()->on_arrival(p, attempt->due_ms) : void();
    case TransferKind::parcel: return unready_.commits().on_answer(p, accepted);
  }
}

Peeked Dispatcher::take(HolderId id, Position p,
                        const std::function<void(const Delivery&)>& taken) {
  catch_up();
  if (state_.ledger.has_pending()) state_.wants_pump = true;
  const auto at = state_.ledger.failed() ? std::nullopt : state_.ready.next_from(p);
  if (!at || at->first != p) return Peeked::none;
  Run* run = state_.ledger.open(state_.side, p);
  const bool waits = run == nullptr || state_.window.open_at(state_, *run, *at) <= p;
  state_.ledger.pager().set_spared(waits);
  if (waits) return Peeked::reading;
  const BlockRef block = run->block;
  const MessageView m(block->data() + run->base + state_.side.offset);
  const Held held = state_.held_of(m, p, at->level, run->logged());
  state_.ready.take(*at);
  state_.ready_bytes -= held.body_bytes;
  ++state_.counters().get;
  unready_.hold(id, held, MessageState::ready);
  state_.wants_pump = true;
  taken(CountedDelivery({id, p, m, &block, at->returned}, state_));
  return Peeked::shown;
}

// ---- settling -----------------------------------------------------------------------------------

void Dispatcher::settle(HolderId id, std::span<const Position> positions, Settle how,
                        std::string_view headers) {
  Holder* const found = unready_.holders().find(id);
  if (found == nullptr) return;
  Holder& holder = *found;
  if (how == Settle::interrupted && positions.empty()) [[unlikely]]
    holder.is_interrupted = true;
  // The node has judged these deliveries, but the trials must learn of the failure.
  if (how == Settle::abandoned && id % kHoldersPerSession != kNodeHolder) [[unlikely]]
    SuspectTrials::judge_end(*this, holder);
  holder.idle_since = state_.host.steady_ms();
  how == Settle::ack ? unready_.acknowledge(holder, positions) : unready_.give_back(holder, positions, how, headers);
  if (holder.consumer == nullptr) {
    unready_.holders().drop_if_idle(id);
  } else {
    consumers_.renew(*holder.consumer);
    state_.gate.note_settled(*holder.consumer, consumers_);
  }
  if (state_.ledger.has_pending() || (!state_.ready.empty() && consumers_.any_listed()))
    state_.wants_pump = true;
}

void Dispatcher::release(HolderId id, Settle how) {
  gets_.forget(id, id + 1);
  const Holder* const holder = unready_.holders().find(id);
  if (holder == nullptr) return;
  const auto consumer = consumers_.remove(*holder);
  // The node of a consumer without acknowledgements has settled all that the client has seen.
  unready_.release(id, consumer && consumer->spec.no_ack ? Settle::unseen : how);
  state_.wants_pump = true;
  if (consumer) consumer_left(*consumer, false);
}

void Dispatcher::release_range(HolderId first, HolderId end) {
  if (awaited_) awaited_->give_up_place(first, end);
  state_.wants_pump = true;
  gets_.forget(first, end);
  while (const Holder* holder = unready_.holders().first_in(first, end))
    release(holder->id, end == first + 1 ? SuspectTrials::judge_end(*this, *holder) : Settle::recalled);
}

std::uint64_t Dispatcher::purge(const Origin& id) {
  catch_up();
  unready_.finish_settlements();
  const auto measured = awaited_ ? awaited_->purges().withheld_tally() : std::nullopt;
  if (!measured) release_withheld(state_);
  state_.wants_pump = true;
  return unready_.purge(id, measured.value_or(Tally{}));
}

void Dispatcher::close(QueueError why) {
  Remains remains;
  const auto sinks = consumers_.dispose(remains);  // No waiting consumer may hear that it is active.
  const auto gets = gets_.take_all();
  const auto fault = confine_faults([&] { dispose(remains); });
  for (ConsumerSink* sink : sinks) sink->cancelled();
  for (const auto& get : gets) {
    GetResult gone;
    gone.error = why;
    get.done(gone);
  }
  unready_.commits().close(why);
  if (fault) throw QueueFault(*fault);  // The clients had to hear of the end first.
}

void Dispatcher::dispose(Remains& remains) {
  unready_.dispose(remains);
  state_.ready.dispose(remains);
  if (DelaySchedule* delayed = enqueuer_.delayed()) delayed->dispose(remains);
  remains.free_in_steps(state_.host);
  if (state_.groups) state_.groups->restart();
  if (awaited_) awaited_->purges().answer_all();
  unready_.notify_settled();
}

}  // namespace warren::broker

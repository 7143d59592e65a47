#include "node/queues/queue/dispatcher.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "node/queues/queue/faults/fault_boundary.h"
#include "node/queues/queue/grace/awaited_nodes.h"
#include "node/queues/queue/grace/roster_keeper.h"
#include "node/queues/queue/keys/keyed_delivery.h"

namespace warren::broker {

Dispatcher::Dispatcher(const metadata::QueueDef& def, const KeptSettings& settings, QueueHost& host,
                       Ledger& ledger, QueueEndpoint& queue)
    : state_(def, settings, host, ledger, queue),
      dead_letters_(state_),
      departures_(state_, dead_letters_, *this),
      enqueuer_(state_, departures_, dead_letters_),
      consumers_(settings->single_active, state_.quorum, state_.weighted || state_.ranked),
      last_used_(host.steady_ms()) {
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
  state_.gate.configure(state_, unacked_);
  consumers_.set_balanced(state_.groups || state_.gate.has_limits(), state_.groups.get());
}

// ---- messages come ------------------------------------------------------------------------------

void Dispatcher::recovered(const IntervalSet& live) {
  restore_messages(state_, live);
  state_.gate.note_new_leader();
  enqueuer_.begin_reading();
  state_.wants_pump = true;
}

TakeOver::Holders Dispatcher::holder_calls() {
  return {[this](HolderId id, const Held& held) {
            hold(id, held);
            if (state_.groups) state_.groups->note_claimed(held.position, {MessageGroups::Place::Kind::held, id});
          },
          [this](HolderId id, std::span<const Position> positions) { settle(id, positions, Settle::ack); }};
}

bool Dispatcher::take_over(TakeOver& rest) {
  state_.leads = true;
  if (!rest.begun() && awaited().expect(rest.reports())) rest.withhold_unclaimed();
  if (!rest.step(state_, dead_letters_, holder_calls())) return false;
  state_.gate.note_new_leader();
  if (state_.groups) state_.groups->restart();
  enqueuer_.begin_reading();
  state_.wants_pump = true;
  return true;
}

// ---- consumers ----------------------------------------------------------------------------------

Holder& Dispatcher::holder_of(HolderId id) {
  Holder& holder = holders_[id];
  holder.id = id;
  return holder;
}

void Dispatcher::drop_holder_if_idle(HolderId id) {
  const auto it = holders_.find(id);
  if (it != holders_.end() && it->second.consumer == nullptr && it->second.held.empty())
    holders_.erase(it);
}

QueueError Dispatcher::subscribe(ConsumerSpec spec, ConsumerSink& sink) {
  const bool is_shut_out = shuts_out(spec);
  if (awaited_ && (spec.again || !is_shut_out)) awaited().note_subscription(spec);
  if (is_shut_out) return why_shut_out();
  Holder& holder = holder_of(spec.holder);
  if (holder.consumer != nullptr) return QueueError::in_use;
  state_.had_consumer = true;
  last_used_ = state_.host.steady_ms();
  consumers_.add(std::move(spec), sink, holder);
  if (awaited_) awaited_->reconcile();
  state_.window.consumers_changed();
  state_.ledger.pager().set_active(true);
  state_.wants_pump = true;
  return QueueError::none;
}

void Dispatcher::unsubscribe(HolderId id) {
  catch_up();
  const auto it = holders_.find(id);
  const auto consumer = it == holders_.end() ? nullptr : consumers_.remove(it->second);
  if (!consumer) return;
  drop_holder_if_idle(id);
  consumer_left(*consumer, true);
}

void Dispatcher::consumer_left(const Consumer& consumer, bool cancelled) {
  constexpr WorkUnits kConsumerEndCost = 3 * kMicrosecondOfWork;
  // The successor of a single active consumer may be searched among all others.
  const std::size_t searched = state_.settings->single_active && state_.quorum ? consumers_.size() : 0;
  state_.host.turn_budget().pay(kConsumerEndCost + 20 * static_cast<WorkUnits>(searched));
  state_.gate.end_reservation(consumer);
  last_used_ = state_.host.steady_ms();
  state_.window.consumers_changed();
  if (state_.leads && consumers_.empty())
    consumers_.note_former({
        consumer.spec.tag, consumer.spec.channel_name, cancelled, state_.host.wall_ms()});
  if (consumers_.empty()) state_.ledger.pager().set_active(false);
  state_.wants_pump = true;  // for the next single active consumer and the expiry timer
  end_if_unused();
}

void Dispatcher::resume(HolderId id) {
  const auto it = holders_.find(id);
  if (it == holders_.end() || it->second.consumer == nullptr) return;
  if (!consumers_.renew(*it->second.consumer)) return;
  state_.gate.end_reservation(*it->second.consumer);
  if (!state_.ready.empty()) state_.wants_pump = true;
}

// ---- delivering ---------------------------------------------------------------------------------

Delivery Dispatcher::Choice::delivery(HolderId holder, const BlockRef& block) const {
  Delivery d{holder, at.first, message, &block, at.returned};
  d.log_entry = run->entry_of_offsets();
  d.log_offset = static_cast<std::uint32_t>(message.body().data() - block->data()) - run->base;
  return d;
}

/// Keeps a large body while the leader has no lease. Reading it again can outlast the next lease,
/// so it would never be in memory when it may be delivered.
Dispatcher::Choice Dispatcher::wait_for(const Run* run) {
  constexpr std::size_t kLargeBytes = 4 << 20;
  if (run != nullptr && run->bytes >= kLargeBytes && !state_.ledger.may_leave())
    state_.ledger.pager().set_spared(true);
  state_.waits = true;
  return {.waits = true};
}

Dispatcher::Choice Dispatcher::choose_head() {
  const ReadyIndex::Head head = state_.ready.head();
  Cursor& cursor = state_.cursor_of(head.level);
  const Run* run = state_.ledger.open(cursor, head.first);
  if (run == nullptr || state_.window.open(state_, nullptr, *run, head) <= head.first)
    return wait_for(run);
  return {head, run, MessageView(run->block->data() + run->base + cursor.offset)};
}

Held Dispatcher::check_out(const Choice& choice) {
  const Held held =
      state_.held_of(choice.message, choice.at.first, choice.at.level, choice.run->logged());
  state_.ready.take(choice.at);
  state_.ready_bytes -= held.body_bytes;
  state_.window.note_delivered(1);
  state_.gate.note_delivered(1);
  if (choice.at.returned) ++state_.counters().redeliver;
  return held;
}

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
    wait_for(run);
    return false;
  }
  // The first delivery of a turn to a connection costs far more than a further one.
  static constexpr Bound<std::size_t> kManyConsumers{"many consumers", 128, 1};
  Position end = std::min({head.end, run->end(), limit});
  end = head.first + std::min(end - head.first, most);
  if (consumers_.size() > kManyConsumers) end = std::min(end, head.first + kManyConsumers);
  const bool logged = run->logged();
  const bool ttl = departures_.ttl_active();
  const bool counts = head.returned && state_.counts_returns();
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
        !c->sink->has_memory_for(m.record_size(), run->block.get()))
      continue;
    const std::size_t body = m.body_size();
    d.holder = c->spec.holder;
    d.position = p;
    d.message = m;
    d.log_offset = static_cast<std::uint32_t>(m.body().data() - data);
    counts ? c->sink->deliver(CountedDelivery(d, state_.ledger.failures(p))) : c->sink->deliver(d);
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
      c->holder->hold(held, state_.now_steady);
      unacked_.hold(held);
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
  TurnBudget& budget = state_.host.turn_budget();
  if (state_.groups) state_.groups->begin_turn();
  if (purged_ && !purged_->release_some(state_.ledger, budget)) purged_.reset();
  if (state_.ready.is_sorting()) state_.ready.sort_some(budget);
  state_.now_wall = state_.host.wall_ms();
  state_.now_steady = state_.host.steady_ms();
  returns_.pump();
  if (awaited_) awaited_->reconcile();
  if (awaited_ && returns_.empty()) awaited_->purges().advance();
  if (awaited_ && awaited_->empty()) awaited_.reset();
  state_.had_its_turn = is_reordering() || purged_ != nullptr;
  state_.wants_pump |= state_.had_its_turn;
  if (state_.ledger.failed()) return gets_.serve(), false;
  const bool all_read = enqueuer_.read_backlog(*this);
  if (state_.settings->passive) return state_.wants_pump;
  if (state_.auto_delete && !consumers_.empty()) state_.log_had_consumer();
  RosterKeeper(*this).enter_consumers();
  if (DelaySchedule* delayed = enqueuer_.delayed()) {
    if (all_read) delayed->pump();  // an unread message may be the first that is due
    delayed->charge_memory();
    return state_.wants_pump;
  }
  if (!state_.retries.empty() && !state_.retries.wake(state_.now_wall, state_.ready, budget, state_.groups.get()))
    state_.had_its_turn = true;
  bool bound = false;
  if (dead_letters_.count() != 0) dead_letters_.pump();
  departures_.pump_restored();
  if (departures_.ttl_active()) bound |= departures_.expire_heads() == Step::bound;
  if (!gets_.empty()) gets_.serve();  // consumers had their turn before these began to wait
  const bool awaited = !bound && (deliver_ready() || !gets_.empty());
  Step dropping = Step::done, expiring = Step::done;
  if (!expects_consumers()) {
    if (departures_.over_length(0, 0) &&
        (!awaited || (state_.groups && KeyedDelivery(*this).is_head_blocked())))
      dropping = departures_.enforce_length();
    if (!awaited) departures_.end_grace();
  }
  if (departures_.ttl_active()) {
    expiring = departures_.expire_heads();
    if (state_.waiting_count() == 0 && unacked_.count == 0 && dead_letters_.count() == 0)
      state_.ledger.no_expiration();
  }
  bound |= dropping == Step::bound || expiring == Step::bound;
  state_.departures_behind = dropping != Step::done || expiring != Step::done;
  state_.late_arrivals = 0;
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
  if (state_.groups) return KeyedDelivery(*this).deliver();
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
  if (!dead_letters_.on_answer(p, accepted)) return;
  if (DelaySchedule* delayed = enqueuer_.delayed()) delayed->on_answer(p, accepted);
}

void Dispatcher::hold(HolderId id, const Held& held) {
  Holder& holder = holder_of(id);
  holder.hold(held, state_.host.steady_ms());
  if (consumers_.is_balanced() && holder.consumer != nullptr && holder.consumer->listed)
    consumers_.served(*holder.consumer);
  unacked_.hold(held);
  if (state_.groups) state_.groups->note_moved(held.position, {MessageGroups::Place::Kind::held, id});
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
  hold(id, held);
  state_.wants_pump = true;
  taken(CountedDelivery({id, p, m, &block, at->returned}, state_.ledger.failures(p)));
  return Peeked::shown;
}

// ---- settling -----------------------------------------------------------------------------------

void Dispatcher::settle(HolderId id, std::span<const Position> positions, Settle how,
                        std::string_view headers) {
  const auto it = holders_.find(id);
  if (it == holders_.end()) return;
  Holder& holder = it->second;
  holder.idle_since = state_.host.steady_ms();
  if (how != Settle::ack) returns_.settle(holder.held, std::exchange(positions, {}), how, headers);
  Range acked;  // consecutive messages are removed together
  std::uint64_t acked_bytes = 0;
  bool acked_logged = false;
  for (const Position p : positions) {
    const std::optional<Held> held = holder.held.take(p);
    if (!held) continue;
    unacked_.let_go(*held);
    if (state_.groups) state_.groups->note_gone(*held);
    QueueCounters& counters = state_.counters();
    ++(!held->auto_ack ? counters.ack : held->by_get ? counters.get_no_ack : counters.deliver_no_ack);
    if (held->persistent) state_.persistent.sub(1, held->body_bytes);
    if (acked.end != p || acked_logged != held->logged) {
      state_.ledger.remove_range(acked.first, acked.end, acked_bytes);
      acked.first = p;
      acked_bytes = 0;
      acked_logged = held->logged;
    }
    acked.end = p + 1;
    acked_bytes += held->body_bytes;
  }
  state_.ledger.remove_range(acked.first, acked.end, acked_bytes);
  if (holder.consumer == nullptr) {
    if (holder.held.empty()) holders_.erase(it);
  } else {
    consumers_.renew(*holder.consumer);
    state_.gate.note_settled(*holder.consumer, consumers_);
  }
  if (state_.ledger.has_pending() || (!state_.ready.empty() && consumers_.any_listed()))
    state_.wants_pump = true;
}

void Dispatcher::release(HolderId id, Settle how) {
  gets_.forget(id, id + 1);
  const auto it = holders_.find(id);
  if (it == holders_.end()) return;
  const auto consumer = consumers_.remove(it->second);
  // The node of a consumer without acknowledgements has settled all that the client has seen.
  returns_.release(std::move(it->second.held), consumer && consumer->spec.no_ack ? Settle::unseen : how);
  holders_.erase(it);
  holders_.rest();
  state_.wants_pump = true;
  if (consumer) consumer_left(*consumer, false);
}

void Dispatcher::release_range(HolderId first, HolderId end) {
  if (awaited_) awaited_->give_up_place(first, end);
  state_.wants_pump = true;
  gets_.forget(first, end);
  std::vector<HolderId> ids;
  for (auto it = holders_.lower_bound(first); it != holders_.end() && it->first < end; ++it)
    ids.push_back(it->first);
  const bool fails = state_.tells_failures && end == first + 1;
  for (const HolderId id : ids) release(id, fails ? Settle::failed : Settle::requeue);
}

std::uint64_t Dispatcher::purge(const Origin& id) {
  catch_up();
  returns_.finish();
  const auto measured = awaited_ ? awaited_->purges().withheld_tally() : std::nullopt;
  if (!measured) release_withheld(state_);
  const Tally withheld = measured.value_or(Tally{});
  const std::uint64_t removed = state_.ready.count() + state_.retries.size();
  state_.wants_pump = true;
  if (removed == 0) {
    state_.ledger.purge({}, state_.ledger.logged_tally(), {id, 0});
    return 0;
  }
  Tally logged = unacked_.logged;
  std::vector<Range> pieces;
  state_.persistent = unacked_.persistent;
  for (Tally* sum : {&logged, &state_.persistent}) sum->add(withheld.count, withheld.bytes);
  state_.withheld.each([&](const Range& range) { pieces.push_back(range); });
  dead_letters_.positions_in(0, ~Position{0}, pieces);
  dead_letters_.add_to(logged, state_.persistent);
  StayingPositions positions;
  for (const auto& [holder_id, holder] : holders_)
    holder.held.each([&](const Held& held) { positions.add(held.position); });
  const std::vector<Range> stay = positions.joined_with(std::move(pieces));
  if (removed > unacked_.count) state_.ledger.repeats().keep_only(stay, state_.host);
  state_.ledger.purge(stay, logged, {id, removed});
  if (!purged_) purged_ = std::make_unique<PurgedMessages>();
  purged_->take_from(state_);
  state_.ready_bytes = withheld.bytes;
  if (state_.groups) state_.groups->restart();
  if (state_.ledger.log() != nullptr && !state_.ledger.is_copy())
    for (TurnBudget unlimited; purged_->release_some(state_.ledger, unlimited);) continue;
  return removed;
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
  if (fault) throw QueueFault(*fault);  // The clients had to hear of the end first.
}

void Dispatcher::dispose(Remains& remains) {
  if (unacked_.count != 0)
    for (auto& [id, holder] : holders_) holder.held.dispose(remains);
  if (!holders_.empty()) remains.take(holders_.own());
  returns_.dispose(remains);
  dead_letters_.dispose(remains);
  state_.ready.dispose(remains);
  state_.retries.dispose(remains);
  state_.withheld.dispose(remains);
  if (DelaySchedule* delayed = enqueuer_.delayed()) delayed->dispose(remains);
  if (purged_) purged_->dispose(remains);
  remains.free_in_steps(state_.host);
  if (state_.groups) state_.groups->restart();
  purged_.reset();
  if (awaited_) awaited_->purges().answer_all();
  returns_.notify();
}

}  // namespace warren::broker

#include "node/queues/queue/returns/suspect_trials.h"

#include <algorithm>
#include <iterator>
#include <memory>

#include "base/prng.h"
#include "node/queues/queue/dispatcher.h"
#include "node/queues/queue/keys/message_groups.h"
#include "node/queues/queue/returns/blame.h"

namespace warren::broker {
namespace {

/// The least patience exceeds the second after which common libraries acknowledge a partial batch.
constexpr Millis kLeastTrialPatienceMs = 1'200, kMostTrialPatienceMs = 86'400'000;
/// A client gets its suspects one by one for this long.
constexpr Millis kLoneRoundsMs = 1'000;
/// A round has at most one such part of the prime suspects.
constexpr std::size_t kPrimeSuspectParts = 8;
constexpr std::size_t kLargestTrialRound = 4'096;
/// The search for the holders of a connection covers so many on each side. A delivery must be
/// cheap, and a miss there costs at most a further crash.
constexpr int kNeighboursAtDelivery = 64, kNeighboursAtFailure = 4'096;
constexpr WorkUnits kScreeningCost = 300, kTrialHolderCost = 20;

Blame blame_at(const QueueState& state, Position p) {
  return Blame::decode(state.ledger.failures(p).blame).value_or(Blame{});
}

/// A message is a suspect after a tenth of its delivery limit, less `further` suspicions.
bool is_suspect(const QueueState& state, Position p, std::uint32_t further = 0) {
  const auto& limit = state.settings->delivery_limit;
  return limit && blame_at(state, p).suspicions + further >=
                      std::clamp<std::int64_t>(*limit / 10, 1, Blame::kSuspicionsMax);
}

/// The time for which a new consumer waits for a suspect that has failed before. A process may
/// consume from several queues, whose suspects would otherwise arrive and fail together each time.
Millis retrial_offset_ms(const QueueState& state, Position p) {
  constexpr std::uint64_t kLongestOffsetMs = 250;
  const std::uint64_t failures = blame_at(state, p).failures;
  Prng draw(Prng(state.queue.def().uid).next() + (p << 20U) + failures);
  return failures == 0 ? 0 : static_cast<Millis>(draw.below(kLongestOffsetMs));
}

/// Visits the holders of one connection. The search covers only the neighbours, which have
/// subscribed at about the same time, because a queue may have very many holders.
template <class F>
void each_holder_of_connection(QueueState& state, const Holder& holder, int neighbours,
                               const F& visit) {
  visit(holder);
  const auto& all = state.unready.holders().all();
  const auto own = all.find(holder.id);
  if (holder.connection == 0 || own == all.end()) return;
  const auto search = [&](auto at, auto end) {
    for (int n = 0; n < neighbours && at != end; ++n, ++at) {
      const Holder& other = at->second;
      state.pay(kTrialHolderCost);
      if (other.id / kHoldersPerSession != holder.id / kHoldersPerSession) return;
      if (other.connection == holder.connection) visit(other);
    }
  };
  search(std::next(own), all.end());
  search(std::make_reverse_iterator(own), all.rend());
}

/// Any consumer that subscribes later through that node has a higher one.
HolderId highest_holder_of_node(QueueState& state, const Holder& holder) {
  const auto& all = state.unready.holders().all();
  const HolderId last = holder.id - holder.id % kHoldersPerSession + (kHoldersPerSession - 1);
  return std::prev(all.upper_bound(last))->first;
}

}  // namespace

SuspectTrials::SuspectTrials(Dispatcher& queue)
    : queue_(queue),
      state_(queue.state()),
      patience_ms_(kLeastTrialPatienceMs),
      active_at_(state_.host.steady_ms()) {}

SuspectTrials& SuspectTrials::of(Dispatcher& queue) {
  auto& trials = queue.state().trials;
  if (!trials) trials = std::make_unique<SuspectTrials>(queue);
  return *trials;
}

// ---- clients ------------------------------------------------------------------------------------

/// A connection that subscribes again after a failure has survived it, so its consumers fail
/// singly.
SuspectTrials::ClientKey SuspectTrials::key_of(const Holder& holder) const {
  const ClientKey shared{holder.connection, holder.id / kHoldersPerSession};
  const auto known = clients_.find(shared);
  const bool has_survived = known != clients_.end() && known->second.failed_through != 0 &&
                            holder.id > known->second.failed_through;
  return holder.connection == 0 || has_survived ? ClientKey{0, holder.id} : shared;
}

template <class F>
void SuspectTrials::each_holder(const Holder& holder, ClientKey key, int neighbours,
                                const F& visit) const {
  key.first == 0 ? visit(holder) : each_holder_of_connection(state_, holder, neighbours, visit);
}

SuspectTrials::Load SuspectTrials::load_of(const Holder& holder, ClientKey key,
                                           int neighbours) const {
  Load load;
  each_holder(holder, key, neighbours, [&load](const Holder& each) {
    load.idle_since = std::max(load.idle_since, each.idle_since);
    if (each.consumer == nullptr || !each.consumer->spec.no_ack) load.held += each.held.size();
  });
  return load;
}

bool SuspectTrials::is_prime(Position p) const { return std::ranges::binary_search(primes_, p); }

/// The wait for a client that defers its settlements only has to show whether it survives a round.
Millis SuspectTrials::patience_with(const Client& client) const {
  const bool has_lone_suspect = client.is_round_closed && !client.holds_earlier;
  return client.defers_settling && !has_lone_suspect ? patience_ms_ / 8 : patience_ms_;
}

// ---- deliveries ---------------------------------------------------------------------------------

bool SuspectTrials::admits(Dispatcher& queue, const Holder& holder, Position p) {
  return (!queue.state().trials && !is_suspect(queue.state(), p)) || of(queue).screen(holder, p);
}

bool SuspectTrials::admits(Dispatcher& queue, Consumer& consumer, Position p) {
  if (consumer.spec.no_ack || admits(queue, *consumer.holder, p)) return true;
  queue.consumers().set_aside(consumer);
  of(queue).refused_.push_back(consumer.spec.holder);
  return false;
}

bool SuspectTrials::screen(const Holder& holder, Position p) {
  state_.pay(kScreeningCost);
  const bool is_suspected = is_suspect(state_, p);
  const ClientKey key = key_of(holder);
  if (!is_suspected && !clients_.contains(key)) return true;
  if (is_suspected && awaits_retrial(holder, p)) return false;
  const Millis now = state_.host.steady_ms();
  Client& client = clients_.try_emplace(key, Client{.waits_since = now}).first->second;
  Load load = load_of(holder, key, kNeighboursAtDelivery);
  if (const Holder* last = state_.unready.holders().find(client.last_served);
      load.held == 0 && client.last_served != 0 && last != nullptr)
    load = {last->held.size(), last->idle_since};
  const auto waits_until = [this, now](Millis due) {
    if (now < due) due_ = std::min(due_, due);
    return now < due;
  };
  if (load.held == 0) {
    if (is_suspected && holder.consumer != nullptr && client.lone_until == 0 &&
        waits_until(client.waits_since + retrial_offset_ms(state_, p)))
      return false;
    begin_round(client, false);
  } else if (!fits_round(client, p, is_suspected)) {
    if (waits_until(std::max(client.waits_since, load.idle_since) + patience_with(client)))
      return false;
    // A prime suspect that has been alone for so long is not the cause.
    if (is_prime_ahead_ && client.primes != 0 && !client.holds_earlier) {
      is_prime_ahead_ = false;
      primes_.clear();
    }
    client.defers_settling = true;
    begin_round(client, true);
  }
  client.last_served = holder.id;
  if (is_suspected) add_to_round(client, holder, p);
  return true;
}

/// Suspects that have failed before are tried one after the other, because several connections may
/// belong to one process.
bool SuspectTrials::awaits_retrial(const Holder& holder, Position p) {
  const Holder* const other = state_.unready.holders().find(retrial_.holder);
  if (other == nullptr || other == &holder || state_.host.steady_ms() >= retrial_.until ||
      blame_at(state_, p).failures == 0)
    return false;
  bool is_held = false;
  other->held.each_in(retrial_.position, retrial_.position + 1,
                      [&is_held](const Held&) { is_held = true; });
  if (is_held) due_ = std::min(due_, retrial_.until);
  return is_held;
}

bool SuspectTrials::must_be_alone(const Client& client, Position p) const {
  return client.round_size == 1 || (primes_.size() <= kPrimeSuspectParts && is_prime(p));
}

bool SuspectTrials::fits_round(const Client& client, Position p, bool is_suspected) const {
  if (client.is_round_closed) return false;
  if (!is_suspected) return true;
  return !must_be_alone(client, p) && client.round.size() < client.round_size &&
         (!is_prime(p) || client.primes * kPrimeSuspectParts < primes_.size());
}

void SuspectTrials::begin_round(Client& client, bool holds_earlier) const {
  if (!client.round.empty() && state_.host.steady_ms() >= client.lone_until)
    client.round_size = std::min(4 * client.round_size, kLargestTrialRound);
  client.round.clear();
  client.primes = 0;
  client.is_round_closed = false;
  client.holds_earlier = holds_earlier;
}

void SuspectTrials::add_to_round(Client& client, const Holder& holder, Position p) {
  active_at_ = client.waits_since = state_.host.steady_ms();
  if (client.lone_until == 0) client.lone_until = active_at_ + kLoneRoundsMs;
  client.is_round_closed = must_be_alone(client, p);
  client.round.push_back(p);
  client.primes += is_prime(p) ? 1 : 0;
  if (blame_at(state_, p).failures != 0 && client.is_round_closed && !client.holds_earlier)
    retrial_ = {holder.id, p, active_at_ + patience_ms_};
}

void SuspectTrials::note_release(const HeldRing& held) {
  has_disorder_ = has_disorder_ || (!held.empty() && is_suspect(state_, held.lowest()));
}

/// A quorum queue puts a returned message behind the other returned ones, which the client would
/// have held together with it if they were no suspects.
void SuspectTrials::restore_order() {
  if (std::exchange(has_disorder_, false))
    state_.pay(kTrialHolderCost * static_cast<WorkUnits>(state_.ready.restore_order_of_returned()));
}

/// The order of a single active or exclusive consumer, and that of a message group, come first.
Choice SuspectTrials::choose_prime_suspect(const Holder& holder) {
  restore_order();
  if (!is_prime_ahead_ || primes_.empty() || state_.settings->single_active ||
      queue_.consumers().exclusive() != nullptr)
    return {};
  const Position p = primes_.front();
  const auto at = state_.ready.next_from(p);
  if (!at || at->first != p || load_of(holder, key_of(holder), kNeighboursAtDelivery).held != 0)
    return {};
  if (state_.groups && !(state_.groups->prepare() && state_.groups->schedule().is_free_offer(p)))
    return {};
  const Choice choice = choose_at(state_, *at);
  Departures& departures = queue_.departures();
  const bool has_expired =
      choice.run != nullptr && departures.ttl_active() && departures.expired(choice.message, p);
  return has_expired ? Choice{} : choice;
}

bool SuspectTrials::deliver_prime_suspect() {
  restore_order();
  if (!is_prime_ahead_) return false;
  for (const auto& consumer : queue_.consumers().all()) {
    if (!consumer->listed || !consumer->holder->held.empty() || !consumer->sink->can_take() ||
        state_.gate.room_for(*consumer) == 0)
      continue;
    const Choice choice = choose_prime_suspect(*consumer->holder);
    if (choice.run != nullptr) deliver_choice(queue_, *consumer, choice);
    if (choice.run != nullptr || choice.waits) return choice.waits;
  }
  return false;
}

void SuspectTrials::end_deliveries(Dispatcher& queue) {
  QueueState& state = queue.state();
  for (const HolderId id : std::exchange(state.trials->refused_, {}))
    if (const Holder* holder = state.unready.holders().find(id); holder && holder->consumer)
      queue.consumers().renew(*holder->consumer);
  if (state.trials->is_over()) state.trials.reset();
}

/// The patience must outlast the restart of a worker, and the retry delay of a suspect.
bool SuspectTrials::is_over() {
  constexpr Millis kLeastLifeMs = 60'000;
  if (due_ != kNeverDue || state_.host.steady_ms() - active_at_ < kLeastLifeMs + patience_ms_)
    return false;
  while (!primes_.empty() && !is_suspect(state_, primes_.back())) primes_.pop_back();
  return primes_.empty();
}

// ---- failures -----------------------------------------------------------------------------------

Settle SuspectTrials::judge_end(Dispatcher& queue, const Holder& holder) {
  QueueState& state = queue.state();
  const Settle counted = state.tells_failures ? Settle::failed : Settle::requeue;
  if (holder.is_interrupted) return Settle::interrupted;
  if (!state.settings->delivery_limit || holder.held.empty() ||
      (holder.consumer != nullptr && holder.consumer->spec.no_ack) ||
      !state.host.has_fair_delivery_limit())
    return counted;
  SuspectTrials& trials = of(queue);
  trials.note_release(holder.held);
  const ClientKey key = trials.key_of(holder);
  // The first holder of a failed client has been judged for all of them.
  if (const auto known = trials.clients_.find(key);
      known != trials.clients_.end() && known->second.failed_through != 0)
    return Settle::abandoned;
  const Load load = trials.load_of(holder, key, kNeighboursAtFailure);
  load.held == 1 ? trials.note_lone_failure(holder, key, load)
                 : trials.note_shared_failure(holder, key, load);
  return load.held == 1 ? counted : Settle::abandoned;
}

void SuspectTrials::note_lone_failure(const Holder& holder, ClientKey key, const Load& load) {
  clients_.erase(key);
  const Position p = holder.held.lowest();
  if (!is_suspect(state_, p)) return;
  active_at_ = state_.host.steady_ms();
  is_prime_ahead_ = is_prime_ahead_ && is_prime(p);
  primes_ = {p};
  learn_patience(kLeastTrialPatienceMs, active_at_ - load.idle_since);
}

void SuspectTrials::note_shared_failure(const Holder& holder, ClientKey key, const Load& load) {
  constexpr std::size_t kDepartedClientsMax = 1'024;
  const Millis now = active_at_ = state_.host.steady_ms();
  const Client failed = std::exchange(clients_[key], {});
  if (clients_.size() > kDepartedClientsMax + 2 * state_.unready.holders().all().size())
    clients_.clear();
  clients_[key].failed_through = highest_holder_of_node(state_, holder);
  const bool was_tried = failed.lone_until != 0;
  if (!was_tried && !is_suspect(state_, holder.held.lowest(), 1)) return;

  // The earlier rounds have been survived only if the failure has followed the last one closely.
  std::vector<Position> next;
  if (!failed.holds_earlier || now - failed.waits_since <= patience_with(failed))
    next = suspects_of_round(failed);
  const bool is_confirmed = !next.empty() && is_prime(next.front());
  is_prime_ahead_ = is_confirmed && next.size() == 1 && failed.holds_earlier;
  if (next.empty() && load.held <= kLargestTrialRound)
    each_holder(holder, key, kNeighboursAtFailure, [&next](const Holder& each) {
      each.held.each([&next](const Held& held) { next.push_back(held.position); });
    });
  std::ranges::sort(next);
  const bool has_gained = !was_tried || (is_confirmed && next.size() < primes_.size());
  primes_ = std::move(next);
  // A slow message of an earlier round may have crashed the client amid a later round by chance.
  const bool may_be_slow = failed.holds_earlier && patience_ms_ > kLeastTrialPatienceMs;
  const Millis kept_ms = may_be_slow ? patience_ms_ * 3 / 2 : patience_ms_;
  learn_patience(has_gained ? kept_ms : 2 * patience_ms_,
                 now - std::max(load.idle_since, failed.waits_since));
  // The failed worker gets the time to come back, since it will hold nothing.
  if (was_tried)
    for (auto& [other, client] : clients_) {
      state_.pay(kTrialHolderCost);
      client.waits_since = now;
      client.defers_settling = false;
    }
}

/// Returns the prime suspects of the round, or all its suspects if it has none of those.
std::vector<Position> SuspectTrials::suspects_of_round(const Client& client) const {
  std::vector<Position> found;
  const bool has_primes =
      std::ranges::any_of(client.round, [this](Position p) { return is_prime(p); });
  for (const Position p : client.round)
    if ((!has_primes || is_prime(p)) && is_suspect(state_, p)) found.push_back(p);
  return found;
}

/// A message that takes long to crash its worker needs as long a trial. An idle worker may have
/// been quiet for hours, so the patience grows only in steps.
void SuspectTrials::learn_patience(Millis least, Millis quiet_ms) {
  patience_ms_ = std::min(std::clamp(2 * quiet_ms, least, 4 * patience_ms_), kMostTrialPatienceMs);
}

std::size_t SuspectTrials::memory_bytes() const {
  constexpr std::size_t kClientBytes = sizeof(Client) + 64;
  return sizeof *this + clients_.size() * kClientBytes + primes_.capacity() * sizeof(Position);
}

}  // namespace warren::broker

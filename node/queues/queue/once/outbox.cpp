#include "node/queues/queue/once/outbox.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/bound.h"
#include "node/message/added_headers.h"
#include "node/queues/queue/delays/stored_route.h"
#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {
namespace {

constexpr Bound<Millis> kFirstLetterPause{"pause of a letter", 1'000, 250};

std::size_t memory_of(const LettersByTarget& letters) {
  constexpr std::size_t kTargetBytes = 112, kRangeBytes = 48;
  std::size_t bytes = 0;
  for (const auto& [target, positions] : letters.sets())
    bytes += kTargetBytes + positions.range_count() * kRangeBytes;
  return bytes;
}

Delivery delivery_of(const TransferTicket& ticket) {
  const Outgoing& original = ticket.original;
  return {.position = original.position,
          .message = original.message,
          .block = &original.block,
          .ticket = &ticket};
}

}  // namespace

Outbox::Outbox(QueueState& state)
    : state_(state), numbers_(state.queue.def().uid, state.ledger, state.host.wall_ms()) {}

Outbox::Pending& Outbox::pending() {
  if (!pending_) pending_ = std::make_unique<Pending>();
  return *pending_;
}

// ---- decisions ----------------------------------------------------------------------------------

/// A message that is not logged ends with its leader, but a target on another node may get it again
/// after a lost answer. The journal takes no numbers.
bool Outbox::gives_number(const Held& held) const {
  if (!state_.settings->dead_letter_exchange) return false;
  if (held.logged) return state_.leads;
  return (state_.leads || state_.ledger.log() == nullptr) && state_.host.has_other_members() &&
         state_.host.has_lasting_transfers();
}

TransferId Outbox::decide(const Held& held, DeathReason reason) {
  codec::Returns mark = state_.ledger.failures(held.position);
  if (mark.tenure == 0 && !gives_number(held)) return {};
  // Without the size of a death, the marks of neighbours are equal, and take no memory.
  if (mark.tenure == 0 && state_.leads)
    mark = codec::Returns::of_death(mark.count, reason, held.body_bytes);
  return numbers_.decide(held.position, std::move(mark));
}

bool Outbox::lacks_decision(Position p) const {
  return state_.leads && state_.ledger.logged(p) && !state_.ledger.failures(p).transfer_at(p);
}

/// A restore or a standby may have brought a route already.
void Outbox::decide(Position p, std::string route) {
  codec::Returns mark = state_.ledger.failures(p);
  if (!StoredRoute::decode(route_in(mark))) set_route(mark, std::move(route));
  numbers_.decide(p, std::move(mark));
}

void Outbox::inherit(const codec::ReturnedRun& run) {
  numbers_.inherit(run);
  const auto route = run.returns.dead() ? StoredRoute::decode(route_in(run.returns)) : std::nullopt;
  if (!route) return;
  for (const TargetLines::Stop& stop : route->stops)
    for (Position p = run.first; p < run.end() && stop.queue_uid != 0; ++p)
      letter_routes().awaited.add(p, stop.queue_uid);
}

void Outbox::finish(Position p) {
  if (const TransferId id = state_.ledger.failures(p).transfer_at(p)) numbers_.finish(id);
  if (!pending_) return;
  pending_->letter_routes.reached.remove(p);
  pending_->letter_routes.awaited.remove(p);
}

// ---- attempts -----------------------------------------------------------------------------------

/// The next leader must find the decision, or it could deliver the message or number it anew.
std::optional<Outgoing> Outbox::open(Position p, TransferId id, const Run* run,
                                     const Cursor& cursor) {
  const bool is_undecided =
      id && (run == nullptr || run->logged()) && !numbers_.is_committed(p, id);
  awaits_commit_ |= is_undecided;
  if (is_undecided || run == nullptr || !state_.ledger.may_leave(*run)) {
    state_.waits = true;
    return std::nullopt;
  }
  return Outgoing{p, id, run->block, MessageView(run->block->data() + run->base + cursor.offset),
                  run->logged()};
}

void Outbox::begin_attempt(Position p, TransferKind kind) {
  pending().under_way.at(static_cast<std::size_t>(kind)).insert(p, p + 1);
  if (kind != TransferKind::letter) lines(kind).begin_attempt(p);
}

bool Outbox::send_letter(const Outgoing& letter, DeathReason reason, LetterStrategy strategy) {
  const TransferTicket ticket{letter, *this};
  Delivery plain = delivery_of(ticket);
  plain.redelivered = true;
  const CountedDelivery counted(plain, state_, CountedDelivery::Use::dead_letter);
  bool is_awaited = strategy == LetterStrategy::kept;
  if (is_awaited)
    state_.host.dead_letter_kept(state_.queue, counted, reason);
  else if (strategy == LetterStrategy::awaited)
    is_awaited = state_.host.dead_letter_awaited(state_.queue, counted, reason);
  else
    state_.host.dead_letter(state_.queue, counted, reason);
  state_.has_unflushed_letters = true;
  if (is_awaited) begin_attempt(letter.position, TransferKind::letter);
  return is_awaited;
}

void Outbox::send_due(const Outgoing& message) {
  begin_attempt(message.position, TransferKind::due);
  state_.host.dead_letter_kept(state_.queue, delivery_of({message, *this}), DeathReason::expired);
  state_.has_unflushed_letters = true;
}

bool Outbox::send_parcel(const Outgoing& parcel, const ParcelAttempt& attempt) {
  if (!state_.host.send_parcel(state_.queue, delivery_of({parcel, *this}), attempt)) return false;
  begin_attempt(parcel.position, TransferKind::parcel);
  return true;
}

std::optional<Outbox::Attempt> Outbox::end_attempt(Position p, bool has_arrived) {
  auto& under_way = pending().under_way;
  const auto found = std::ranges::find_if(
      under_way, [p](const IntervalSet& positions) { return positions.contains(p); });
  if (found == under_way.end()) return std::nullopt;
  found->erase(p, p + 1);
  state_.wants_pump = true;
  Attempt attempt{static_cast<TransferKind>(found - under_way.begin())};
  if (attempt.kind != TransferKind::letter && has_arrived)
    attempt.due_ms = lines(attempt.kind).remove(p);
  else if (attempt.kind != TransferKind::letter)
    lines(attempt.kind).end_attempt(p);
  if (attempt.kind != TransferKind::parcel && !has_arrived) log_route(p, attempt.kind);
  return attempt;
}

std::size_t Outbox::under_way(TransferKind kind) const {
  return pending_ ? pending_->under_way.at(static_cast<std::size_t>(kind)).count() : 0;
}

TargetLines& Outbox::lines(TransferKind kind) {
  return kind == TransferKind::due ? pending().due_lines : pending().parcel_lines;
}

Millis Outbox::next_attempt(unsigned earlier) const {
  return state_.host.steady_ms() + (kFirstLetterPause << earlier);
}

// ---- what is owed to whom -----------------------------------------------------------------------

std::uint64_t Outbox::owed_to(metadata::QueueUid target) const {
  if (!pending_) return 0;
  const auto& letters = pending_->letter_routes.awaited.sets();
  return (letters.contains(target) ? letters.at(target).count() : 0) +
         pending_->due_lines.owed_to(target) + pending_->parcel_lines.owed_to(target);
}

std::map<metadata::QueueUid, std::uint64_t> Outbox::debts(TransferKind kind) const {
  if (!pending_) return {};
  if (kind != TransferKind::letter)
    return (kind == TransferKind::due ? pending_->due_lines : pending_->parcel_lines).owed();
  std::map<metadata::QueueUid, std::uint64_t> debts;
  for (const auto& [target, positions] : pending_->letter_routes.awaited.sets())
    debts.emplace(target, positions.count());
  return debts;
}

/// Release 0.8.0 repeats a route for each message, so the waiting messages divide some bytes among
/// their routes until the feature flag is enabled.
void Outbox::set_route(codec::Returns& mark, std::string route) const {
  constexpr std::size_t kDividedBytes = 16 << 20, kShortRouteBytes = 66;
  const std::size_t share = kDividedBytes / (state_.unready.count<MessageState::dying>() + 1);
  const std::size_t most = std::max({share, kShortRouteBytes, mark.headers.size()});
  set_route_in(mark, std::move(route), state_.host.has_lasting_transfers(),
               std::min(most, kAddedHeadersBytesMax));
}

void Outbox::log_route(Position p, TransferKind kind) {
  const codec::Returns before = state_.ledger.failures(p);
  codec::Returns mark = before;
  if (kind == TransferKind::due) {
    set_route(mark, lines(kind).route_to_store(p));
  } else if (state_.leads && mark.dead() && state_.host.has_lasting_transfers()) {
    StoredRoute route;
    for (const metadata::QueueUid target : letter_routes().awaited.targets_of(p))
      route.stops.push_back({0, target});
    set_route(mark, route.stops.empty() ? std::string() : route.encode());
  }
  if (mark == before) return;
  state_.ledger.set_failures(p, std::move(mark));
  if (kind == TransferKind::letter)
    pending_->unlogged_routes = range_around(pending_->unlogged_routes, {p, p + 1});
}

Range Outbox::unsaved_routes() const {
  return pending_ ? range_around(pending_->unlogged_routes, pending_->uncommitted_routes) : Range{};
}

// ---- upkeep -------------------------------------------------------------------------------------

void Outbox::end_turn() {
  Ledger& ledger = state_.ledger;
  if (std::exchange(awaits_commit_, false)) ledger.hurry();
  numbers_.end_turn();
  if (unsaved_routes().end == 0) return;
  if (pending_->routes_logged_at <= ledger.durable()) {
    pending_->routes_logged_at = pending_->unlogged_routes.end == 0 ? 0 : ledger.hurry();
    pending_->uncommitted_routes = std::exchange(pending_->unlogged_routes, {});
    if (pending_->routes_logged_at == 0) pending_->uncommitted_routes = {};
  }
  state_.waits |= pending_->routes_logged_at != 0;
}

void Outbox::dispose(Remains& remains) {
  if (!pending_) return;
  pending_->due_lines.dispose(remains);
  pending_->parcel_lines.dispose(remains);
  *pending_ = {};
}

std::size_t Outbox::memory_bytes() const {
  if (!pending_) return 0;
  return sizeof(Pending) + pending_->due_lines.memory_bytes() +
         pending_->parcel_lines.memory_bytes() + pending_->paused_letters.memory_bytes() +
         memory_of(pending_->letter_routes.reached) + memory_of(pending_->letter_routes.awaited);
}

void Outbox::check_invariants() const {
  if (!pending_) return;
  pending_->due_lines.check_invariants();
  pending_->parcel_lines.check_invariants();
}

}  // namespace warren::broker

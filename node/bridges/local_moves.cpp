#include "node/bridges/local_moves.h"

#include "node/clients/transaction_commit.h"

namespace warren::server {
namespace {

shovel::MoveOutcome move_outcome_of(broker::TransactionCommit::Outcome outcome) {
  using enum broker::TransactionCommit::Outcome;
  if (outcome == done) return shovel::MoveOutcome::moved;
  if (outcome == unknown || outcome == deleted) return shovel::MoveOutcome::unknown;
  if (outcome == not_held) return shovel::MoveOutcome::not_held;
  return outcome == not_atomic ? shovel::MoveOutcome::not_atomic : shovel::MoveOutcome::refused;
}

broker::TransactionCommit::Forwarder forwarder_of(shovel::Move::By by) {
  using Forwarder = broker::TransactionCommit::Forwarder;
  if (by == shovel::Move::By::shovel) return Forwarder::shovel;
  return by == shovel::Move::By::queue_link ? Forwarder::queue_link : Forwarder::exchange_link;
}

}  // namespace

/// The engine connects again when it loses a delivery, which would delete an auto-delete source.
bool LocalMoves::begin(const shovel::Move& move, const shovel::Uri& from, const shovel::Uri& to) {
  if (!from.is_here() || !to.is_here()) return false;
  if (move.by != shovel::Move::By::shovel && !has_lasting_transfers(broker_)) return false;
  const metadata::QueueDef* source = broker_.catalogue().find_queue(from.vhost, move.source);
  if (source == nullptr || !broker::AtomicCommit::takes_part(*source) || source->auto_delete)
    return false;
  move_ = move;
  source_vhost_ = from.vhost;
  if (!move.target) return true;
  const metadata::QueueDef* target = broker_.catalogue().find_queue(to.vhost, *move.target);
  return target != nullptr && broker::AtomicCommit::can_receive(broker_.queues(), *target);
}

/// If the source's channel has closed, the deliveries are looked for in vain in the destination's.
void LocalMoves::attach_deliveries(std::uint64_t first, std::uint64_t last) {
  outcome_ = std::make_shared<shovel::MoveOutcome>(shovel::MoveOutcome::not_held);
  broker::TransactionCommit* commit = transaction_of_(shovel::End::destination);
  if (commit == nullptr) return;
  const broker::TransactionCommit* consumer = transaction_of_(shovel::End::source);
  commit->attach(consumer != nullptr ? *consumer : *commit, first, last, forwarder_of(move_.by),
                 [to = outcome_](auto outcome) { *to = move_outcome_of(outcome); });
}

void LocalMoves::tick(shovel::Engine& engine) {
  if (*looks_at_source_ || !engine.take_doubt()) return;
  const metadata::QueueDef* def = broker_.catalogue().find_queue(source_vhost_, move_.source);
  const auto source = def != nullptr ? broker_.queues().endpoint(def->uid) : nullptr;
  if (!source) return;
  *looks_at_source_ = true;
  source->ask_stats([&engine, alive = std::weak_ptr(looks_at_source_)](
                        const broker::Asked<broker::QueueStats>& stats) {
    const auto looks = alive.lock();
    if (!looks) return;
    *looks = false;
    if (stats.error == broker::QueueError::none) engine.note_unacknowledged(stats.value.unacked);
  });
}

}  // namespace warren::server

// Moves the messages of an engine within its cluster by atomic commits.

#include <algorithm>
#include <utility>

#include "node/shovel/engine.h"

namespace warren::shovel {

void Engine::select_mode(const Move& move, std::function<void()> done) {
  MoveHost* const host = engine_host_.moves();
  if (host == nullptr || !host->begin(move, uri_of(End::source), uri_of(End::destination)))
    return select_confirms(std::move(done));
  batches_.emplace();
  has_new_waits_ = do_parts_wait_ = move.by == Move::By::exchange_link;
  select_transactions(std::move(done));
}

void Engine::select_transactions(std::function<void()> done) {
  client(End::destination)
      .call<amqp::TxSelectOk>(amqp::TxSelect{},
                              [done = std::move(done)](const amqp::TxSelectOk&) { done(); });
}

void Engine::keep_for_commit(const Incoming& message) {
  batches_->add(message, now_);
  ++published_;
  unsettled_.add(message.tag);
}

/// A destination that has not confirmed earlier commits gets single messages until it does.
void Engine::commit(std::uint64_t most) {
  if (unconfirmed_moves_ != 0 && !do_parts_wait_) most = std::min<std::uint64_t>(most, 1);
  const std::size_t count = batches_->begin(most, now_);
  if (count == 0) return;
  Client& to = client(End::destination);
  for (std::size_t i = 0; i < count; ++i) {
    const auto sent = publish(batches_->at(i));
    if (sent && to.too_large().empty()) continue;
    return to.reopen_channel(
        [this, end = sent ? End::destination : End::source,
         why = sent ? to.too_large() : sent.error().text] { halve_batch(end, why); });
  }
  engine_host_.moves()->attach_deliveries(batches_->at(0).tag, batches_->at(count - 1).tag);
  to.call<amqp::TxCommitOk>(
      amqp::TxCommit{}, [this](const amqp::TxCommitOk&) { on_committed(); },
      [this](std::uint16_t, const std::string& why) { halve_batch(End::destination, why); });
}

void Engine::halve_batch(End end, const std::string& why) {
  if (batches_->committing() == 1) return fail(end, why);
  select_transactions([this] { batches_->on_refused(now_); });
}

void Engine::on_committed() {
  switch (engine_host_.moves()->outcome()) {
    case MoveOutcome::moved: break;
    case MoveOutcome::unknown: batches_->note_doubt(); [[fallthrough]];
    case MoveOutcome::refused: refused_ += batches_->on_refused(now_) ? 1 : 0; return;
    case MoveOutcome::not_held:
      unconfirmed_moves_ += batches_->in_doubt();
      on_moves_in_doubt(batches_->in_doubt());
      if (is_ending()) return on_both_closed();
      leave();
      return start(now_);
    case MoveOutcome::not_atomic:
      return client(End::destination).reopen_channel([this] { switch_to_confirms(); });
  }
  has_new_waits_ = do_parts_wait_;
  // A target gets the commits of one queue in their order.
  if (!do_parts_wait_) unconfirmed_moves_ = 0;
  forwarded_ += batches_->on_moved(now_);
  unsettled_.settle(published_ - batches_->size(), true, true);
  acknowledge_confirmed();
}

/// The engine keeps its deliveries, because a return would count against their delivery limit.
void Engine::switch_to_confirms() {
  select_confirms([this] {
    const MoveBatches waiting = *std::exchange(batches_, std::nullopt);
    unsettled_ = {};
    published_ = 0;
    on_switch_to_confirms(waiting.size());
    for (std::size_t i = 0; i < waiting.size() && endpoint(End::destination) != nullptr; ++i)
      on_delivery(waiting.at(i));
  });
}

/// Only an exchange link is the only consumer of its source.
void Engine::note_unacknowledged(std::uint64_t messages) {
  const std::uint64_t others = messages - std::min<std::uint64_t>(messages, unsettled_.sent());
  unconfirmed_moves_ = do_parts_wait_ ? others : std::min(unconfirmed_moves_, others);
}

}  // namespace warren::shovel

#include "node/clients/transaction_commit.h"

#include <algorithm>
#include <utility>

#include "node/broker/fairness/fair_admission.h"
#include "node/broker/obeyed_settings.h"
#include "node/message/copy_record.h"

namespace warren::broker {
namespace {

/// The commit has its own copy of each message. After its decision, a message that can be neither
/// returned nor a direct reply is only counted, which needs no body.
void release_large_bodies(KeptPublishes& messages) {
  constexpr std::size_t kLargeBytes = 1 << 20;
  for (KeptPublish& kept : messages)
    if (kept.block->size() >= kLargeBytes && kept.unroutable == IfUnroutable::drop &&
        kept.reply_token.empty())
      kept.block = copy_record(MessageView(kept.block->data()), {.without_content = true});
}

}  // namespace

/// The failures that RabbitMQ also reports begin with its words, which programs may look for.
const char* failure_text(TransactionCommit::Outcome outcome) {
  using enum TransactionCommit::Outcome;
  switch (outcome) {
    case done:
    case not_atomic: break;
    case refused: return "partial tx completion";
    case outage: return "partial tx completion: a queue is unavailable";
    case full:
      return "partial tx completion prevented: nothing was committed, because a queue is full";
    case not_held: return "nothing was committed: a delivery has gone back to its queue";
    case unavailable: return "nothing was committed: a queue is unavailable";
    case unknown:
      return "partial tx completion prevented: all or nothing was committed, because a queue is "
             "unavailable";
    case deleted: return "all or nothing was committed: a queue was deleted";
  }
  return "";
}

std::shared_ptr<AtomicCommit> make_atomic_commit(Broker& broker) {
  const auto settings_for = [&broker](const metadata::QueueDef& def) {
    return obeyed_settings(broker, def, broker.policies_for(def));
  };
  const auto needs_discs = [&broker](const metadata::QueueDef& def) {
    return effective_copies(def, broker.policies_for(def)).min_confirm_discs > 1;
  };
  return std::make_shared<AtomicCommit>(
      AtomicCommit::Links{broker.queues(),
                          broker.work(),
                          broker.env(),
                          settings_for,
                          broker.next_holder(),
                          {broker.options().self, broker.pipes().incarnation()},
                          needs_discs});
}

void TransactionCommit::start(KeptPublishes messages, Done done) {
  messages_ = std::move(messages);
  unrouted_ = messages_.begin();
  done_ = std::move(done);
  outcome_ = Outcome::done;
  has_messages_ = !messages_.empty();
  has_returns_ = is_stored_ = false;
  waiting_ = 1;  // held until everything has been handed over
  stage_ = Stage::routing;
  prepare_atomic();
  messages_.empty() || links_.caller.broker().flow().turn_has_room() ? go_on()
                                                                     : go_on_when_admitted();
}

void TransactionCommit::go_on_when_admitted() {
  links_.caller.broker().flow().fairness().when_admitted(*links_.caller.connection(),
                                                         [this, alive = links_.caller.alive()] {
                                                           if (!alive.expired()) go_on();
                                                         });
}

/// A commit that exceeds the budget of a turn goes on in the next.
void TransactionCommit::go_on() {
  if (stage_ == Stage::routing) {
    if (!route_some()) return go_on_when_admitted();
    begin_atomic();
  }
  if (stage_ != Stage::publishing) return;
  publish_some();
  if (!messages_.empty()) return go_on_when_admitted();
  if (--waiting_ == 0) settle();
}

// ---- an atomic commit ---------------------------------------------------------------------------

void TransactionCommit::prepare_atomic() {
  atomic_ = make_atomic_commit(links_.caller.broker());
  if (!(attached_ ? take_attached() : take_settlements())) atomic_.reset();
}

void TransactionCommit::attach(const TransactionCommit& consumer, std::uint64_t first,
                               std::uint64_t last, Forwarder forwarder, Done report) {
  const Subscriptions& deliveries = consumer.links_.deliveries;
  attached_ = std::make_unique<Attached>();
  attached_->forwarder = forwarder;
  attached_->report = std::move(report);
  const std::size_t from = deliveries.unacked_from(first), end = deliveries.unacked_from(last + 1);
  if (end - from != last + 1 - first) return;
  const Subscriptions::Unacked& front = deliveries.unacked_[from];
  for (std::size_t i = from; i < end; ++i) {
    const Subscriptions::Unacked& one = deliveries.unacked_[i];
    if (one.queue == nullptr || one.timed_out || one.holder != front.holder) return;
    attached_->settlement.positions.push_back(one.position);
  }
  attached_->settlement.holder = front.holder;
  attached_->source = front.queue->def().uid;
}

bool TransactionCommit::take_attached() {
  const auto source = links_.caller.broker().queues().endpoint(attached_->source);
  if (source && !AtomicCommit::takes_part(source->def())) return false;
  attached_->forwarder == Forwarder::exchange_link ? atomic_->let_parts_wait()
                                                   : atomic_->declare_move();
  if (attached_->forwarder != Forwarder::shovel)
    atomic_->set_publisher(nullptr, links_.writer.role().begin_commit());
  if (source)
    atomic_->settle(source, {std::move(attached_->settlement)});
  else
    outcome_ = Outcome::not_held;
  return true;
}

/// Returns false if the settlements keep the commit from being atomic. The deliveries of a deleted
/// queue need no settlement.
bool TransactionCommit::take_settlements() {
  Subscriptions& deliveries = links_.deliveries;
  const Broker& broker = links_.caller.broker();
  std::shared_ptr<QueueEndpoint> source;
  std::vector<CommitSettlement> settlements;
  for (std::uint32_t n = 0; n < deliveries.kept_.size(); ++n) {
    const Subscriptions::Kept& kept = deliveries.kept_[n];
    const std::size_t end = deliveries.unacked_from(kept.last + 1);
    for (std::size_t i = deliveries.unacked_from(kept.first); i < end; ++i) {
      const Subscriptions::Unacked& one = deliveries.unacked_[i];
      if (one.queue == nullptr || one.kept != n + 1) continue;
      if (one.queue != source.get()) {
        auto queue = broker.queues().endpoint(one.queue->def().uid);
        if (queue.get() != one.queue) continue;
        if (source || !AtomicCommit::takes_part(queue->def())) return false;
        source = std::move(queue);
      }
      if (one.timed_out) outcome_ = Outcome::not_held;
      const Settle how = deliveries.settlement_in(source->def(), kept.how);
      has_returns_ |= how != Settle::ack && !is_rejection(how);
      if (settlements.empty() || settlements.back().holder != one.holder ||
          settlements.back().how != how)
        settlements.push_back({one.holder, how, {}});
      settlements.back().positions.push_back(one.position);
    }
  }
  if (source) {
    atomic_->settle(source, std::move(settlements));
  } else {
    atomic_->set_publisher(links_.writer.order().shared_from_this(),
                           links_.writer.role().begin_commit());
  }
  return true;
}

bool TransactionCommit::route_some() {
  static constexpr Bound<std::size_t> kRoutedAtOnce{"routed for a commit", 4'096, 1};
  Broker& broker = links_.caller.broker();
  const auto can_receive = [this, &broker](metadata::QueueUid uid) {
    const metadata::QueueDef* def = broker.catalogue().find_queue(uid);
    return def == nullptr || atomic_->do_parts_wait() ||
           AtomicCommit::can_receive(broker.queues(), *def);
  };
  std::vector<metadata::QueueUid> targets;
  for (std::size_t copies = 0; atomic_ && unrouted_ != messages_.end(); ++unrouted_) {
    if (copies >= kRoutedAtOnce) return false;
    const bool is_certain = links_.writer.find_targets(*unrouted_, targets);
    copies += targets.size() + 1;
    broker.flow().count_bytes(unrouted_->block->size());
    if (!is_certain && outcome_ == Outcome::done) outcome_ = Outcome::unavailable;
    const bool returns_to_shovel =
        attached_ && is_certain && targets.empty() && unrouted_->unroutable != IfUnroutable::drop;
    if (returns_to_shovel || !std::ranges::all_of(targets, can_receive) ||
        !std::ranges::all_of(unrouted_->queues, can_receive))
      atomic_.reset();
    else if (!targets.empty())
      atomic_->add(unrouted_->block, targets);
    if (MessageView(unrouted_->block->data()).exchange().empty()) unrouted_->queues = targets;
  }
  return true;
}

void TransactionCommit::begin_atomic() {
  if (atomic_ && !attached_ && atomic_->lacks_anchor()) atomic_.reset();
  ProtocolCounts& counts = links_.caller.protocol_counts();
  if (has_messages_ || links_.deliveries.kept_count() != 0)
    ++(atomic_ ? counts.atomic_commits : counts.other_commits);
  if (!atomic_) outcome_ = attached_ ? Outcome::not_atomic : Outcome::done;
  if (atomic_ && outcome_ == Outcome::done && has_messages_ &&
      links_.writer.order().is_input_late(links_.caller) && atomic_->is_order_protected())
    outcome_ = Outcome::unavailable;
  if (outcome_ != Outcome::done) return continue_after_turn(Stage::decided);
  if (!atomic_ || atomic_->empty()) {
    atomic_.reset();
    stage_ = Stage::publishing;
    return;
  }
  stage_ = Stage::deciding;
  if (!links_.caller.vhost().tracing) release_large_bodies(messages_);
  atomic_->start([this, alive = links_.caller.alive()](CommitResult result) {
    if (!alive.expired()) on_result(result);
  });
}

void TransactionCommit::on_result(CommitResult result) {
  switch (result) {
    case CommitResult::stored: break;
    case CommitResult::full: outcome_ = Outcome::full; break;
    case CommitResult::not_held: outcome_ = Outcome::not_held; break;
    case CommitResult::unavailable: outcome_ = Outcome::unavailable; break;
    case CommitResult::unknown: outcome_ = Outcome::unknown; break;
    case CommitResult::deleted: outcome_ = Outcome::deleted; break;
  }
  is_stored_ = result == CommitResult::stored || is_uncertain(result);
  continue_after_turn(Stage::decided);
}

// ---- publishes, and then settlements ------------------------------------------------------------

void TransactionCommit::publish_some() {
  if (messages_.empty()) return;
  links_.writer.publish_kept(messages_, links_.returned, is_stored_);
}

void TransactionCommit::await(const PublishBatchRef& batch) {
  ++waiting_;
  batches_.push_back(batch);
}

void TransactionCommit::settled(const PublishBatch& batch) {
  if (!is_stored_ && !batch.rejected.empty()) {
    outcome_ = std::max(outcome_, Outcome::refused);
    for (const Refusal& refusal : batch.refusals)
      if (refusal.reason == RefusalReason::outage || refusal.reason == RefusalReason::unknown_route)
        outcome_ = Outcome::outage;
  }
  if (--waiting_ != 0) return;
  links_.deliveries.kept_count() != 0 ? continue_after_turn(Stage::published) : settle();
}

/// After an atomic commit, the settlements only end the deliveries on this node, and carry out the
/// returns. Requires: every queue has answered the publishes.
void TransactionCommit::settle() {
  Subscriptions& deliveries = links_.deliveries;
  batches_.clear();
  stage_ = Stage::settling;
  if (outcome_ != Outcome::done || deliveries.kept_count() == 0) return wait_for_disc();
  const bool is_final = is_stored_ && !has_returns_;
  waiting_ = 1;
  const auto ask = [this, is_final](QueueEndpoint& queue) {
    if (is_final) return;
    ++waiting_;
    queue.ask_settled([this, alive = links_.caller.alive()](const Asked<bool>& answer) {
      if (alive.expired()) return;
      if (answer.error == QueueError::home_down && !is_stored_) outcome_ = Outcome::outage;
      if (--waiting_ == 0) continue_after_turn(Stage::settled);
    });
  };
  const auto all_asked = [this] {
    if (--waiting_ == 0) continue_after_turn(Stage::settled);
    links_.caller.connection()->touch();  // A connection.close may wait.
  };
  if (deliveries.kept_count() > LongSettlement::kSettledAtOnce)
    return deliveries.long_settlement().start_commit(ask, all_asked);
  deliveries.settle_kept(ask);
  is_final ? wait_for_disc() : all_asked();
}

/// A requested commit goes on. If it is not atomic, its deliveries are settled only if its messages
/// are stored by now, and otherwise return to their queues with the client.
void TransactionCommit::abandon() {
  if (stage_ == Stage::routing) {
    while (!route_some()) continue;
    begin_atomic();
  }
  if (stage_ == Stage::deciding) {
    atomic_->hand_over();
    outcome_ = Outcome::unknown;
    is_stored_ = true;
  }
  if ((stage_ == Stage::deciding || stage_ == Stage::decided) && is_stored_)
    stage_ = Stage::publishing;
  while (stage_ == Stage::publishing && !messages_.empty()) publish_some();
  messages_.clear();
  const bool may_settle =
      (stage_ == Stage::publishing || stage_ == Stage::published) && outcome_ == Outcome::done &&
      std::ranges::all_of(batches_, [](const auto& batch) { return batch->settled(); });
  if (may_settle) links_.deliveries.settle_kept([](QueueEndpoint&) {});
  for (auto& batch : batches_) batch->abandon();
  batches_.clear();
  atomic_.reset();
  stage_ = Stage::idle;
}

/// A queue that is giving its answer must not be called.
void TransactionCommit::continue_after_turn(Stage stage) {
  stage_ = stage;
  links_.want_flush();
}

bool TransactionCommit::continue_commit() {
  if (stage_ == Stage::decided) {
    atomic_.reset();
    if (!is_stored_) messages_.clear();
    stage_ = Stage::publishing;
    go_on();
    return true;
  }
  if (stage_ != Stage::published && stage_ != Stage::settled) return false;
  stage_ == Stage::published ? settle() : wait_for_disc();
  return true;
}

void TransactionCommit::wait_for_disc() {
  stage_ = Stage::idle;
  if (outcome_ != Outcome::done) links_.caller.is_interrupted = true;
  links_.caller.broker().when_durable([this, alive = links_.caller.alive()] {
    if (alive.expired() || !done_) return;
    if (attached_)
      std::exchange(attached_, nullptr)->report(std::exchange(outcome_, Outcome::done));
    std::exchange(done_, nullptr)(outcome_);
  });
}

}  // namespace warren::broker

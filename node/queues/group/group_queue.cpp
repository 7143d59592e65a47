#include "node/queues/group/group_queue.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "base/plumbing/probe.h"
#include "node/queues/handover/client_consumers.h"

namespace warren::broker {

namespace {

/// A leader without a majority steps down long before this has passed.
constexpr Millis kTermKept = 3'000;
/// A queue that knows no leader asks again at this interval.
constexpr Bound<Millis> kAskEvery{"pause between questions for a leader", 1'000, 100};
/// A leader that is cut off steps down within this time after the next one began to serve.
constexpr Millis kFormerLeaderAnswers = 3'000;

}  // namespace

GroupQueue::GroupQueue(metadata::SharedQueueDef def, GroupQueueHost& host)
    : QueueProxy(std::move(def), host), host_(host), since_(host.steady_ms()) {
  host_.leader_lost(def_->uid);
  host_.want_ticks(def_->uid);
}

GroupQueue::~GroupQueue() {
  for (Sending& sending : outbox_.all)
    if (sending.sent) sending.sent->abandon();
}

// ---- who leads ------------------------------------------------------------------------------------------

std::optional<Attachment> GroupQueue::on_leads(std::uint64_t member, std::uint64_t term, LeaderWay way) {
  check_session();
  // force_recover may go on from a copy that missed the terms of the lost ones. So the last term
  // binds this node only while a deposed leader could still take itself for the leader.
  const bool term_is_over =
      !serving_ && (attached_ ? given_up_ : host_.steady_ms() - since_ >= kTermKept);
  if (term_is_over && member != leader_) term_ = 0;
  // Who asks twice before it serves has lost with a session what it was told.
  const bool again = term == term_ && attached_;
  if (deleted_ || term < term_ || (again && serving_)) return std::nullopt;
  if (!again) {
    leave_way(consumers_ && consumers_->begin_drain(way));
    leader_ = member;
    out_of_touch_ = false;
    on_back_in_service();
    term_ = term;
    way_ = std::move(way);
    if (way_.remote) session_ = way_.remote->link().session();
    attached_ = true;
  }
  Attachment out;
  out.incarnation = host_.origin().incarnation;
  out.first = awaited_ = outbox_.all.empty() ? next_sequence_ : outbox_.all.front().sequence;
  if (consumers_) consumers_->report(out);
  return out;
}

void GroupQueue::on_serves(std::uint64_t member, std::uint64_t term, const std::shared_ptr<QueueEndpoint>& queue) {
  if (deleted_ || member != leader_ || term != term_ || !attached_ || serving_) return;
  if (queue) way_.queue = queue;
  const FormerLeader former = former_leader();
  serving_ = true;
  host_.leader_found(def_->uid, host_.steady_ms() - since_);
  leave_line();
  served_by_ = member;
  served_term_ = term;
  host_.leader_serves(*def_, former, member, term);
  since_ = host_.steady_ms();  // while it is served: since when
  if (std::exchange(given_up_, false)) host_.reachable_changed();
  const std::uint64_t epoch = ++epoch_;
  // Whatever a call brings about, all that is left goes on only while this leader does. What is published meanwhile
  // goes behind.
  sending_again_ = true;
  // Before the publishes: a queue that refuses beyond a limit takes what a consumer waits for.
  if (consumers_) consumers_->on_served();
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
void GroupQueue::leave_way(bool drains) {
  lose_leader();
  if (drains) WARREN_PROBE("consumers await the last deliveries of a former leader");
  if (way_.remote) {
    way_.remote->leave(drains);
  } else if (consumers_) {
    consumers_->withdraw_all();
  }
  way_ = {};
}

/// Its node, its session or its term has ended; the next one says so itself.
void GroupQueue::lose_leader() {
  if (!attached_) return;
  attached_ = false;
  if (consumers_) consumers_->on_leader_lost();
  outbox_.is_replaying = false;
  ++epoch_;
  if (!std::exchange(serving_, false)) return;
  outbox_.has_met_fault = true;
  host_.leader_lost(def_->uid);
  host_.want_ticks(def_->uid);
  since_ = host_.steady_ms();
  for (Sending& sending : outbox_.all) {
    if (!sending.sent) continue;
    WARREN_PROBE("a publish loses its leader before its answer");
    sending.sent->abandon();
    sending.sent.reset();
    host_.waiting_for_leader(bytes_of(sending));
  }
  if (turn_ == QueueTurn::admitted) leave_line();
  if (turn_ == QueueTurn::none) wait_for_turn();
}

bool GroupQueue::tick() {
  const Millis now = host_.steady_ms();
  if (outbox_.is_replaying) {
    send_unsent();
    repeat_requests();
  }
  if (deleted_) return false;
  const bool has_pending = consumers_ && consumers_->tick();
  // The former leader may still answer declares, which renew x-expires. This leader hears of none of them.
  const bool renews = serving_ && !way_.remote && term_ > 1 && def_->replicas.size() > 1 &&
                      def_->type == metadata::QueueType::classic && now - since_ < kFormerLeaderAnswers;
  if (renews) {
    way_.queue->touched();
    return true;
  }
  if (serving_ && !has_pending && !outbox_.is_replaying) {
    outbox_.all.rest();
    waiting_.rest();
    return false;
  }
  if (serving_) return true;
  // A publish may have arrived before the node suspected a fault.
  if (!outbox_.all.empty() && has_lost_leader()) outbox_.has_met_fault = true;
  if (now - std::max(since_, asked_who_leads_) >= kAskEvery && host_.waiting_queues().may_ask_idly()) {
    asked_who_leads_ = now;
    host_.ask_who_leads(def_->uid);
  }
  if (!given_up_ && host_.is_overdue(def_->uid, since_)) give_up();
  return true;
}

void GroupQueue::give_up() {
  leave_line();
  given_up_ = true;
  host_.reachable_changed();
  fail_publishes();
  if (consumers_) consumers_->answer_subscriptions(true);
  for (const Waiting& each : std::exchange(waiting_, {})) each.give_up();  // who asks from now on hears it at once, too
}

/// Unlike an outage, this does not end by itself, so the consumers are cancelled. The messages that
/// their clients hold are still reported to the next leader.
void GroupQueue::on_out_of_service(std::uint64_t term) {
  if (deleted_ || term < term_ || std::exchange(is_out_of_service_, true)) return;
  leave_way();
  leader_ = 0;  // The end of the former leader's session must not make it count as the leader again.
  out_of_touch_ = false;
  term_ = term;
  given_up_ = true;  // A client that hears of it may ask again at once.
  if (consumers_) consumers_->cancel_all();
  give_up();
}

void GroupQueue::on_back_in_service() {
  if (!std::exchange(is_out_of_service_, false)) return;
  since_ = host_.steady_ms();  // Clients wait for the next leader as after any other loss.
  host_.reachable_changed();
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

void GroupQueue::subscribe(ConsumerSpec spec, ConsumerSink& sink, std::function<void(QueueError)> done) {
  if (check_session()) (void)is_ready_for_requests();
  if (deleted_) return done(QueueError::gone);
  if (refuses() && (is_out_of_service_ || !spec.outlasts_outage)) return done(QueueError::home_down);
  ClientConsumer& consumer = consumers().add(std::move(spec), sink, std::move(done));
  if (given_up_) return consumer.answer_in_outage(true);
  if (!serving_) return enter_line(QueueTurn::single);  // it is attached with the others, when there is a leader
  consumer.attach();
}

void GroupQueue::release(HolderId holder) {
  // A get that still waits would take a message for nobody.
  const auto its = [holder](const Waiting& each) { return each.holder != 0 && each.holder == holder; };
  waiting_.erase(std::remove_if(waiting_.begin(), waiting_.end(), its), waiting_.end());
  QueueProxy::release(holder);
}

// ---- the end --------------------------------------------------------------------------------------------

/// Refuses every publish that is still unanswered, because a client that deleted the queue as empty could not know of it.
/// A leader on this node has already answered its publishes, except for those that wait for more discs.
bool GroupQueue::on_deleted() {
  if (std::exchange(deleted_, true)) return false;
  for (const Sending& sending : outbox_.all)
    if (sending.batch) sending.batch->reject(sending.records, def_->uid, RefusalReason::unavailable);
  const bool takes_slices = consumers_ && consumers_->are_many();
  takes_slices && !way_.remote ? lose_leader() : leave_way();
  leave_line();
  const auto outbox = std::exchange(outbox_, {}).all;
  const auto waiting = std::exchange(waiting_, {});
  for (const Sending& sending : outbox) {
    if (!sending.batch) continue;
    host_.waiting_for_leader(-bytes_of(sending));
    sending.batch->answered();
  }
  if (consumers_ && !takes_slices) consumers_->abandon(QueueError::gone);
  for (const Waiting& each : waiting) each.again();  // finds it gone
  return takes_slices;
}

bool GroupQueue::cancel_some() {
  if (consumers_->abandon_some()) return true;
  way_ = {};
  return false;
}

}  // namespace warren::broker

// Publishes from this node to a replicated queue. They are kept until they are answered, across
// leader changes.

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/drop_done.h"
#include "base/free_memory.h"
#include "node/queues/group/group_queue.h"
#include "node/queues/handover/client_consumers.h"

namespace warren::broker {

namespace {

/// One turn replays this many bytes of an outage. Each batch counts with a fixed cost too.
constexpr std::size_t kReplaySliceBytes = 512 << 10, kReplayBatchCost = 2 << 10;

/// Returns the other records. Only dead letters can be too large here, because a channel refuses
/// large messages earlier. A queue divides such a record, but a stream cannot.
std::vector<RecordRef> reject_oversized(const metadata::QueueDef& queue, PublishBatch& batch,
                                        std::span<const RecordRef> records) {
  // A delayed message was accepted before its MessageSource was added, hence the allowance.
  constexpr std::size_t kMost = kCopiedRecordMax + sizeof(MessageSource);
  std::vector<RecordRef> taken(records.begin(), records.end());
  if (batch.block->size() <= kMost || queue.type != metadata::QueueType::stream) return taken;
  std::erase_if(taken, [&](const RecordRef& record) {
    const bool large = MessageView(batch.block->data() + record.offset).record_size() > kMost;
    if (large) batch.reject(record.number, queue.uid);
    return large;
  });
  return taken;
}

/// A large body is not paced, because it would cross the network once for each turn.
bool is_bulk(const PublishBatch& batch) {
  constexpr std::size_t kLargestPaced = 1 << 20;
  return batch.pending() > WaitingQueues::kWindow && batch.block->size() <= kLargestPaced;
}

/// The batch that goes to one leader. It shares the block of the client's batch.
PublishBatchRef numbered_copy(const PublishBatch& original, Publisher& sender, const Origin& node,
                              std::uint64_t sequence) {
  PublishBatchRef batch(new PublishBatch(&sender));
  batch->block = original.block;
  batch->count = original.count;
  batch->is_unconfirmed = original.is_unconfirmed;
  batch->terms = original.terms;
  batch->traits = original.traits;
  batch->origin = {node.member, node.incarnation, sequence};
  return batch;
}

}  // namespace

std::int64_t GroupQueue::bytes_of(const Sending& sending) const {
  if (!sending.batch || sending.is_parked) return 0;
  return static_cast<std::int64_t>(sending.batch->block->size());
}

/// Returns the first pending publish whose sequence number is at least `sequence`.
GroupQueue::Sending* GroupQueue::sending_from(std::uint64_t sequence) {
  const auto found = std::lower_bound(
      outbox_.all.begin(), outbox_.all.end(), sequence,
      [](const Sending& sending, std::uint64_t value) { return sending.sequence < value; });
  return found == outbox_.all.end() ? nullptr : &*found;
}

/// The first search for a leader is no fault, unless it may be for a node that is silent.
bool GroupQueue::has_lost_leader() const {
  return served_by_ != 0 || std::ranges::any_of(def_->replicas, [this](std::uint64_t member) {
           return host_.cluster().suspects(member);
         });
}

void GroupQueue::publish(PublishBatch& batch, std::span<const RecordRef> records) {
  if (deleted_ || records.empty()) return;
  const bool is_down = given_up_ && refuses();
  if (is_down && batch.watcher == nullptr)
    return batch.reject(records, def_->uid, RefusalReason::outage);
  std::vector<RecordRef> taken = reject_oversized(*def_, batch, records);
  if (taken.empty()) return;
  const bool bulk = is_bulk(batch);
  // A publish cannot be taken back from the link, which delivers it when the leader answers again.
  if (batch.order_guard &&
      (serving_ ? suspects_leader() && batch.order_guard->protects(*def_) : has_lost_leader()))
    outbox_.has_met_fault = true;
  const bool is_next =
      serving_ && !sending_again_ && !bulk && !has_unsent() && !outbox_.has_met_fault;
  batch.expect();
  outbox_.all.push_back(
      {next_sequence_++, PublishBatchRef(&batch), std::move(taken), nullptr, is_down});
  if (is_down) batch.watcher->on_waiting(batch, def_->uid);
  outbox_.bytes += bytes_of(outbox_.all.back());
  if (is_next) {
    if (suspects_leader()) enter_line(QueueTurn::single);
    return send(outbox_.all.back());
  }
  host_.waiting_for_leader(bytes_of(outbox_.all.back()));
  if (bulk || !is_ready_for_requests()) enter_line(bulk ? QueueTurn::bulk : QueueTurn::single);
}

void GroupQueue::send(Sending& sending) {
  if (!serving_) return;
  if (sending.sequence != awaited_)  // The publishes in between have their answers.
    host_.attach(leader_, def_->uid, term_,
                 {host_.origin().incarnation, sending.sequence, {}, {}, false});
  awaited_ = sending.sequence + 1;
  const PublishBatchRef batch =
      numbered_copy(*sending.batch, *this, host_.origin(), sending.sequence);
  sending.sent = batch;
  batch->expect();
  way_.queue->publish(*batch, sending.records);
  batch->answered();
}

/// Refuses the unsent publishes that could land behind their successors. Returns false if it is too
/// early to decide, and nothing may be sent yet.
bool GroupQueue::drop_late_publishes() {
  constexpr Millis kCatchUpMs = 3'000;
  const Millis now = host_.steady_ms();
  const OrderGuard* asked = nullptr;
  bool is_protected = false;
  std::set<const OrderGuard*> late;
  const Millis doubts_since = std::exchange(outbox_.doubts_since, std::nullopt).value_or(now);
  for (Sending& sending : outbox_.all) {
    if (!sending.batch || !sending.batch->order_guard) continue;
    PublishBatch& batch = *sending.batch;
    OrderGuard& guard = *batch.order_guard;
    // A publisher's following batches are late too, so that none of them is stored after a gap.
    if (now - batch.begun_ms >= OrderGuard::kLateMs) late.insert(&guard);
    if (sending.sent || sending.records.empty()) continue;
    if (std::exchange(asked, &guard) != &guard) is_protected = guard.protects(*def_);
    if (!is_protected) continue;
    if (suspects_leader()) return false;
    if (!late.contains(&guard)) continue;
    const OrderGuard::Verdict verdict = guard.judge_late(batch);
    if (verdict == OrderGuard::Verdict::in_order) continue;
    const bool may_catch_up = now - std::max(since_, doubts_since) < kCatchUpMs ||
                              host_.cluster().freshness().is_worth_waiting;
    if (verdict == OrderGuard::Verdict::unknown && may_catch_up) {
      outbox_.doubts_since = doubts_since;
      return false;
    }
    guard.refuse(batch, std::exchange(sending.records, {}), *def_);
  }
  outbox_.has_met_fault = false;
  return true;
}

/// The calls may bring about more publishes, which go behind, or the loss of the leader.
void GroupQueue::send_unsent() {
  if (outbox_.has_met_fault && !drop_late_publishes()) {
    outbox_.is_replaying = true;
    return host_.want_ticks(def_->uid);
  }
  const std::uint64_t epoch = epoch_;
  const bool was_sending = std::exchange(sending_again_, true);
  // The unsent publishes are the last ones.
  auto first = outbox_.all.end();
  while (first != outbox_.all.begin() && !std::prev(first)->sent) --first;
  std::uint64_t next = first == outbox_.all.end() ? next_sequence_ : first->sequence;
  std::size_t replayed = 0;
  outbox_.is_replaying = false;
  while (epoch == epoch_) {
    Sending* const sending = sending_from(next);
    if (sending == nullptr) break;
    next = sending->sequence + 1;
    if (!sending->batch || sending->sent) continue;
    if (replayed >= kReplaySliceBytes) {
      outbox_.is_replaying = true;
      host_.want_tick_soon(def_->uid);
      break;
    }
    // Newer publishes do not count, so that a fast publisher cannot keep the replay from ending.
    if (sending->is_parked) replayed += kReplayBatchCost + sending->batch->block->size();
    host_.waiting_for_leader(-bytes_of(*sending));
    const bool is_dropped = sending->batch->withdrawn || sending->records.empty();
    is_dropped ? answer(*sending, {}) : send(*sending);
  }
  sending_again_ = was_sending;
}

bool GroupQueue::is_ready_for_requests() {
  if (outbox_.is_replaying) return false;
  if (serving_ && !sending_again_ && has_unsent()) {
    if (turn_ != QueueTurn::admitted) leave_line();
    send_unsent();
  }
  return serving_ && !outbox_.is_replaying;
}

// ---- pacing -------------------------------------------------------------------------------------

void GroupQueue::enter_line(QueueTurn line) {
  if (deleted_ || (turn_ != QueueTurn::none && turn_ >= line)) return;
  turn_ = line;
  host_.waiting_queues().enter(def_->uid, line);
}

void GroupQueue::leave_line() {
  if (std::exchange(turn_, QueueTurn::none) == QueueTurn::admitted)
    host_.waiting_queues().leave(def_->uid);
}

/// Enters the line that suits the clients that wait, if any do.
void GroupQueue::wait_for_turn() {
  if (given_up_) return;
  if (serving_ && !suspects_leader()) {
    if (has_unsent()) enter_line(QueueTurn::bulk);
    return;
  }
  const auto is_single = [](const Sending& sending) {
    return sending.batch && sending.batch->pending() <= WaitingQueues::kWindow;
  };
  if (!waiting_.empty() || (!outbox_.all.empty() && is_single(outbox_.all.back())))
    enter_line(QueueTurn::single);
  else if (!outbox_.all.empty() || (consumers_ && !consumers_->empty()))
    enter_line(QueueTurn::bulk);
}

bool GroupQueue::on_admitted(QueueTurn line) {
  if (turn_ != line) return false;
  turn_ = QueueTurn::admitted;
  if (serving_ ? suspects_leader() : !attached_ || host_.cluster().suspects(leader_)) {
    asked_who_leads_ = host_.steady_ms();
    host_.ask_who_leads(def_->uid);
  }
  if (is_ready_for_requests() && outbox_.all.empty()) leave_line();
  return true;
}

void GroupQueue::on_place_expired() {
  turn_ = QueueTurn::none;
  wait_for_turn();
}

// ---- answers ------------------------------------------------------------------------------------

void GroupQueue::on_settled(PublishBatch& sent) {
  Sending* const sending = sending_from(sent.origin.sequence);
  if (sending == nullptr || sending->sent.get() != &sent) return;
  if (sent.lost) return lose_leader();
  const PublishBatchRef kept = std::move(sending->sent);  // keeps `sent` alive
  auto& refusals = sending->batch->refusals;
  refusals.insert(refusals.end(), kept->refusals.begin(), kept->refusals.end());
  answer(*sending, kept->rejected);
}

void GroupQueue::answer(Sending& sending, std::span<const std::uint32_t> rejected) {
  outbox_.bytes -= bytes_of(sending);
  const PublishBatchRef batch = std::move(sending.batch);
  free_memory(sending.records);
  ++outbox_.answered;
  drop_done(outbox_.all.own(), outbox_.answered, [](const Sending& each) { return !each.batch; });
  if (turn_ == QueueTurn::admitted && (outbox_.all.empty() || !outbox_.all.front().sent)) {
    leave_line();
    wait_for_turn();
  }
  for (const std::uint32_t number : rejected) batch->reject(number);
  batch->answered();
}

/// The outcome of the pending publishes is unknown, so they are rejected and their publishers
/// decide what to do. Those whose publishers cannot be told stay, and keep their numbers.
void GroupQueue::fail_publishes() {
  auto all = std::exchange(outbox_, {}).all;
  for (Sending& sending : all) {
    if (!sending.batch) continue;
    if (!sending.sent) host_.waiting_for_leader(-bytes_of(sending));
    if (sending.batch->watcher == nullptr) continue;
    if (!std::exchange(sending.is_parked, true))
      sending.batch->watcher->on_waiting(*sending.batch, def_->uid);
    outbox_.all.push_back(std::exchange(sending, {}));
  }
  for (const Sending& sending : all) {  // A publisher that is told may publish again at once.
    if (!sending.batch) continue;
    sending.batch->reject(sending.records, def_->uid, RefusalReason::outage);
    sending.batch->answered();
  }
}

void GroupQueue::check_invariants() const {
  std::uint64_t sequence = 0;
  std::size_t answered = 0;
  std::int64_t bytes = 0;
  for (const Sending& sending : outbox_.all) {
    WARREN_ASSERT(sending.sequence > sequence && sending.sequence < next_sequence_);
    sequence = sending.sequence;
    answered += sending.batch ? 0 : 1;
    bytes += bytes_of(sending);
    WARREN_ASSERT(!sending.sent || (sending.batch && serving_));
    WARREN_ASSERT(!serving_ || !sending.batch || sending.sent || turn_ != QueueTurn::none ||
                  outbox_.is_replaying);
  }
  WARREN_ASSERT(outbox_.all.empty() || outbox_.all.front().batch);
  WARREN_ASSERT(answered == outbox_.answered && bytes == outbox_.bytes);
  WARREN_ASSERT(!serving_ || (attached_ && way_.queue));
}

}  // namespace warren::broker

#include "node/queues/pipe/client_side.h"

#include <algorithm>
#include <set>
#include <utility>

#include "node/queues/pipe/part_records.h"
#include "node/queues/pipe/terms_wire.h"

namespace warren::broker::pipe {

namespace {

/// A durable queue without replicas may have stored a publish before its node restarted, and would not recognise it.
bool waits_for_home(const PublishBatch& batch, Lifespan lifespan) {
  return batch.watcher != nullptr && lifespan != Lifespan::durable;
}

/// The messages of a subscription are not counted, because its subscriber has ended too.
void count_if_transient(const PublishBatch& batch, const PublishPart& part) {
  if (batch.watcher != nullptr && part.lifespan == Lifespan::transient)
    batch.watcher->on_queue_ended(part.uid, part.all ? batch.count : part.records.size());
}

}  // namespace

Out ClientSide::op(Op op) {
  if (link_.full() && !is_publish(op) && op != Op::same_block && op != Op::terms) link_.cut();
  if (link_.out().empty()) host_.want_pipe_turn();
  Out out(link_.out());
  out.u8(static_cast<std::uint8_t>(op));
  return out;
}

// ---- publishing -------------------------------------------------------------------------------------

void ClientSide::publish(const metadata::QueueDef& queue, PublishBatch& batch,
                         std::span<const RecordRef> records) {
  if (records.empty()) return;
  Part part{queue.uid, records.size() == batch.count, {}, false, lifespan_of(queue)};
  if (!part.all) part.records.assign(records.begin(), records.end());
  const bool may_wait = waits_for_home(batch, part.lifespan);
  const bool follows_backlog = (reachable_ || may_wait) && absent_.has_entries_for(queue.uid);
  if (follows_backlog || (!reachable_ && absent_.confirms(part.lifespan))) {
    count_if_transient(batch, part);
    if (!tolerates_gaps(queue)) absent_.add({0, batch.block, batch.count, std::move(part)});
    return;
  }
  if (!reachable_ && may_wait && tolerates_gaps(queue)) return;
  if (!reachable_ && !may_wait) {
    batch.reject(records, queue.uid, RefusalReason::outage);
    batch.lost = true;
    return;
  }
  part.has_waited = !reachable_;
  const auto& earlier = unanswered_.all();
  // The home closes its open batch at another operation, which can come between two slices of a broadcast.
  const bool follows_publish = last_cut_ == link_.cuts() && last_end_ == link_.pending_bytes();
  if (last_whole_ && follows_publish && !earlier.empty() && earlier.back().batch == &batch) {
    const Unanswered& entry = unanswered_.add(earlier.back().id, &batch, batch.block, std::move(part));
    return write_publish(entry, entry.parts.back(), false);
  }
  BlockRef block = batch.block;
  if (!part.all && reachable_)
    if (BlockRef chosen = chosen_records(*batch.block, part.records)) block = std::move(chosen);
  const Unanswered& entry = unanswered_.add(next_id_++, &batch, std::move(block), std::move(part));
  if (!reachable_) return batch.watcher->on_waiting(batch, queue.uid);  // on_open() sends it
  write_publish(entry, entry.parts.back(), true);
  last_whole_ = entry.block == batch.block;
}

/// Each replicated queue gets a batch of its own, but the batches of one publish have one block.
bool ClientSide::follows_same_block(const Unanswered& entry) {
  if (last_cut_ != link_.cuts()) return false;
  const Unanswered* last = unanswered_.find(last_written_);
  return last != nullptr && last->block == entry.block;
}

void ClientSide::write_publish(const Unanswered& entry, const Part& part, bool with_block) {
  if (with_block) {
    const bool same = follows_same_block(entry);
    if (!same) link_.prepare(entry.block->size());
    Out out = op(same ? Op::same_block : Op::block);
    out.num(entry.id);
    out.num(entry.id - unanswered_.all().front().id);
    if (!same) {
      out.num(entry.block->size());
      link_.append_published(entry.block);
    }
    last_written_ = entry.id;
    last_cut_ = link_.cuts();
    if (entry.batch->terms || entry.batch->traits.role != PublisherTraits::Role::unknown) {
      Out terms = op(Op::terms);
      put_terms(terms, *entry.batch);
    }
  }
  const std::uint64_t sequence = entry.batch->origin.sequence;
  const Op sequenced = entry.batch->is_unconfirmed ? Op::publish_unconfirmed : Op::publish_next;
  Out out = op(sequence == 0 ? Op::publish : sequenced);
  out.num(part.uid);
  if (sequence != 0) out.num(sequence);
  put_records(out, part.records);
  last_end_ = link_.pending_bytes();
}

void ClientSide::answer_part(Unanswered& entry, Part& part, std::span<const std::uint32_t> rejected, RefusalReason reason) {
  if (part.done) return;
  for (const std::uint32_t number : rejected)
    if (number < entry.batch->count) entry.batch->reject(number, part.uid, reason);
  answered_.push_back(entry.batch);
  unanswered_.finish(entry, part);
}

void ClientSide::tell_answered() {
  unanswered_.drop_finished();
  const auto told = std::exchange(answered_, {});
  for (const PublishBatchRef& batch : told) batch->answered();
  if (!told.empty()) host_.window_opened();
}

bool ClientSide::on_answered(In& in) {
  const std::uint64_t n = in.num(in.remaining());
  for (std::uint64_t i = 0; i < n; ++i) {
    const std::uint64_t id = in.num();
    const std::vector<std::uint32_t> rejected = take_record_numbers(in);
    if (!in.ok()) return false;
    Unanswered* entry = unanswered_.find(id);
    if (entry == nullptr) continue;  // answered while the queue was deleted
    for (const std::uint32_t number : rejected)
      if (entry->batch && number < entry->batch->count) entry->batch->reject(number);
    for (Part& part : entry->parts) answer_part(*entry, part, {});
  }
  tell_answered();
  return true;
}

bool ClientSide::on_refused(In& in) {
  const Unanswered* const entry = unanswered_.find(in.num());
  for (std::uint64_t n = in.num(in.remaining()); n > 0 && in.ok(); --n) {
    Refusal refusal{.record = static_cast<std::uint32_t>(in.num(UINT32_MAX))};
    refusal.queue = in.num();
    if (const std::uint64_t reason = in.num(); reason <= static_cast<std::uint64_t>(RefusalReason::old_tenure))
      refusal.reason = static_cast<RefusalReason>(reason);
    if (entry != nullptr && entry->batch) entry->batch->refusals.push_back(refusal);
  }
  return in.ok();
}

bool ClientSide::on_lost(In& in) {
  const std::uint64_t n = in.num(in.remaining());
  for (std::uint64_t i = 0; i < n && in.ok(); ++i) {
    Unanswered* entry = unanswered_.find(in.num());
    if (entry == nullptr || !entry->batch) continue;
    entry->batch->lost = true;
    // Only the publisher to a replicated queue sends a lost batch again.
    for (Part& part : entry->parts)
      if (!part.done)
        answer_part(*entry, part, entry->batch->origin.sequence != 0 ? std::vector<std::uint32_t>() : numbers_of(part, *entry->batch));
  }
  tell_answered();
  return in.ok();
}

// ---- asking -----------------------------------------------------------------------------------------

std::uint64_t ClientSide::request(metadata::QueueUid uid, HolderId holder, Answer done) {
  const std::uint64_t id = next_request_++;
  requests_.add(id, Request{uid, holder, std::move(done)});
  return id;
}

void ClientSide::ask(metadata::QueueUid uid, Question question, Answer done) {
  if (!reachable_) {
    In nothing({});
    return done(QueueError::home_down, nothing, nullptr);
  }
  write_question(Op::ask, uid, question, std::move(done));
}

Out ClientSide::write_question(Op form, metadata::QueueUid uid, Question question, Answer done) {
  const bool ends = question >= Question::end_unused;  // its answer comes behind the end of the queue
  const std::uint64_t id = request(ends ? 0 : uid, 0, std::move(done));
  Out out = op(form);
  out.num(id);
  out.num(uid);
  out.u8(static_cast<std::uint8_t>(question));
  return out;
}

void ClientSide::get(metadata::QueueUid uid, HolderId holder, bool no_ack,
                     std::function<void(const GetResult&)> done) {
  GetResult nothing;
  nothing.error = QueueError::home_down;
  if (!reachable_) return done(nothing);
  const std::uint64_t id = request(
      uid, holder, [holder, done = std::move(done)](QueueError error, In& in, const BlockRef& block) {
        GetResult result;
        result.error = error;
        if (error == QueueError::none) {
          result.remaining = static_cast<std::uint32_t>(in.num(UINT32_MAX));
          if (in.u8() != 0) result.delivery = take_delivery(in, block);
          if (!in.ok()) result = {std::nullopt, 0, QueueError::gone};
          if (result.delivery) result.delivery->holder = holder;
        }
        done(result);
      });
  Out out = op(Op::get);
  out.num(id);
  out.num(uid);
  out.num(holder);
  out.u8(static_cast<std::uint8_t>(no_ack ? GetMode::node_settles : GetMode::client_settles));
}

void ClientSide::fail_requests(const std::vector<std::uint64_t>& ids, QueueError error) {
  std::vector<Answer> failed;
  for (const std::uint64_t id : ids) failed.push_back(requests_.take(id));
  In nothing({});
  for (Answer& answer : failed) answer(error, nothing, nullptr);
}

void ClientSide::reply(std::string_view token, MessageView message) {
  if (!reachable_ || link_.retained_bytes() >= options_.link_window) return;  // at most once, as any reply
  Out out = op(Op::reply);
  out.text(token);
  out.text(message.record());
}

void ClientSide::tell(Op op, std::string_view text, std::function<void(bool)> done) {
  if (!reachable_ || !link_.open()) return done ? done(false) : void();
  std::uint64_t id = 0;
  if (done)
    id = request(0, 0, [done = std::move(done)](QueueError error, In&, const BlockRef&) { done(error == QueueError::none); });
  Out out = this->op(op);
  out.num(id);
  out.text(text);
}

void ClientSide::tell_alarms(const std::string& node, const std::vector<std::string>& resources) {
  if (!link_.open()) return;  // told when it opens
  Out out = op(Op::alarms);
  out.text(node);
  out.num(resources.size());
  for (const auto& resource : resources) out.text(resource);
}

// ---- ends -------------------------------------------------------------------------------------------

/// Who hears that one has left may close its channel, and others of them are gone then.
void ClientSide::cancel_consumers(const std::vector<HolderId>& holders) {
  for (const HolderId holder : holders) {
    const auto found = consumers_.find(holder);
    if (found == consumers_.end() || found->second.awaits_answer) continue;  // it hears it as the answer
    ConsumerSink* const sink = found->second.sink;
    consumers_.erase(found);
    sink->cancelled();
  }
}

void ClientSide::on_deleted(const metadata::QueueDef& queue) {
  absent_.on_queue_deleted(queue.uid);
  // The peer has begun a new session, in which it announces the queue again and answers its publishes.
  if (queue.own && reachable_ && !link_.open()) {
    cancel_consumers(consumers_.ids_of(queue.uid));
    return fail_requests(requests_.ids_of(queue.uid), QueueError::gone);
  }
  const Lifespan lifespan = lifespan_of(queue);
  const bool ends_with_peer = lifespan == Lifespan::transient && reachable_ && !link_.agreed();
  if (ends_with_peer)
    unanswered_.each_of(queue.uid, [](Unanswered& entry, Part& part) { count_if_transient(*entry.batch, part); });
  // Any other queue may have been deleted because it was empty, by a client that could not know of these publishes.
  is_subscription(lifespan) || ends_with_peer ? forget(queue.uid) : refuse(queue.uid);
}

void ClientSide::forget(metadata::QueueUid uid) {
  // Confirmed, as RabbitMQ does it: a message in a deleted queue is gone with the queue.
  unanswered_.each_of(uid, [this](Unanswered& entry, Part& part) { answer_part(entry, part, {}); });
  tell_answered();
  cancel_consumers(consumers_.ids_of(uid));
  fail_requests(requests_.ids_of(uid), QueueError::gone);
}

void ClientSide::refuse(metadata::QueueUid uid) {
  unanswered_.each_of(uid, [this](Unanswered& entry, Part& part) { answer_part(entry, part, numbers_of(part, *entry.batch)); });
  forget(uid);
}

void ClientSide::leave(metadata::QueueUid uid, bool drains) {
  unanswered_.each_of(uid, [this](Unanswered& entry, Part& part) {
    entry.batch->lost = true;
    answer_part(entry, part, {});
  });
  tell_answered();
  std::set<HolderId> holders;
  for (const HolderId holder : consumers_.ids_of(uid)) {
    if (drains && !consumers_.at(holder).is_leaving) continue;
    holders.insert(holder);
    consumers_.erase(holder);
  }
  std::vector<std::uint64_t> failed = requests_.ids_of(uid);
  std::erase_if(failed, [&](std::uint64_t id) {
    const HolderId holder = requests_.at(id).holder;
    return drains && holder != 0 && !holders.contains(holder);
  });
  // A get that is on its way still may find the queue led there again: nobody waits for what it brings.
  for (const std::uint64_t id : failed)
    if (const HolderId holder = requests_.at(id).holder; holder != 0) holders.insert(holder);
  for (const HolderId holder : holders) {
    if (!reachable_) break;
    Out out = op(Op::release);
    out.num(uid);
    out.num(holder);
  }
  fail_requests(failed, QueueError::home_down);
}

void ClientSide::attach(metadata::QueueUid uid, std::uint64_t term, const Attachment& attachment) {
  if (!reachable_) return;
  Out out = op(Op::report);
  out.num(uid);
  out.num(term);
  put_report(out, attachment);
}

void ClientSide::ask_who_leads(metadata::QueueUid uid) {
  if (!link_.open()) return;  // told when it opens
  op(Op::who_leads).num(uid);
}

void ClientSide::set_reachable(bool reachable) {
  if (reachable_ == reachable) return;
  reachable_ = reachable;
  host_.reachable_changed();
}

/// Sends a slice of what was confirmed in the peer's absence, so it is called until the backlog is empty. The blocks that
/// were on their way keep their ids, so the home node ignores those that it got before it was given up.
void ClientSide::on_open() {
  for (const Backlog::Entry& kept : absent_.take_sent()) unanswered_.restore(kept.id, kept);
  if (!reachable_) resend();  // those, and the publishes that have waited for the peer
  const Block* last = nullptr;
  for (Backlog::Entry& kept : absent_.take_slice()) {
    const bool with_block = std::exchange(last, kept.block.get()) != kept.block.get();
    const Unanswered& entry = unanswered_.restore(with_block ? next_id_++ : next_id_ - 1, kept);
    write_publish(entry, entry.parts.back(), with_block);
  }
  set_reachable(true);
}

void ClientSide::lose_part(Unanswered& entry, Part& part, Loss loss) {
  // Who publishes to a queue with several copies sends by itself again, with the same number.
  const bool sequenced = entry.batch->origin.sequence != 0;
  if (loss == Loss::started_over && !sequenced) return;
  entry.batch->lost |= sequenced;
  const bool confirmed = loss == Loss::node_down ? absent_.confirms(part.lifespan) : part.lifespan != Lifespan::durable;
  if (!confirmed && waits_for_home(*entry.batch, part.lifespan)) {
    if (!std::exchange(part.has_waited, true)) entry.batch->watcher->on_waiting(*entry.batch, part.uid);
    return;
  }
  count_if_transient(*entry.batch, part);
  if (loss == Loss::node_down) absent_.add_sent({entry.id, entry.block, entry.batch->count, part});
  answer_part(entry, part, confirmed ? std::vector<std::uint32_t>() : numbers_of(part, *entry.batch), RefusalReason::outage);
}

void ClientSide::on_loss(Loss loss) {
  permits_.on_loss();
  kept_records_ = {};
  last_whole_ = false;
  const bool was_reachable = reachable_;  // Otherwise every unanswered publish already waits for the peer.
  if (loss == Loss::node_down) set_reachable(false);
  if (was_reachable)
    for (Unanswered& entry : unanswered_.all())
      for (Part& part : entry.parts)
        if (!part.done) lose_part(entry, part, loss);
  if (reachable_) resend();  // before anything new
  cancel_consumers(consumers_.ids());
  fail_requests(requests_.ids(), QueueError::home_down);
  tell_answered();
}

void ClientSide::resend() {
  for (const Unanswered& entry : unanswered_.all()) {
    bool block = true;
    for (const Part& part : entry.parts) {
      if (part.done) continue;
      write_publish(entry, part, block);
      block = false;
    }
  }
}

bool ClientSide::on_op(Op op, In& in, const BlockRef& block) {
  switch (op) {
    case Op::answered: return on_answered(in);
    case Op::refused: return on_refused(in);
    case Op::lost: return on_lost(in);
    case Op::leads:
    case Op::serves: {
      const metadata::QueueUid uid = in.num();
      const std::uint64_t term = in.num();
      if (!in.ok()) return false;
      op == Op::leads ? host_.local_queues().on_leads(peer_, uid, term) : host_.local_queues().on_serves(peer_, uid, term);
      return true;
    }
    case Op::fault: {
      const metadata::QueueUid uid = in.num();
      const FaultNotice notice{static_cast<FaultState>(in.num(static_cast<std::uint64_t>(FaultState::halted))), in.num(),
                               static_cast<Millis>(in.num(INT64_MAX)),
                               std::string(in.text().substr(0, FaultNotice::kCauseBytesMax))};
      if (in.ok()) host_.local_queues().on_fault_notice(peer_, uid, notice);
      return in.ok();
    }
    case Op::deliver: case Op::deliver_kept: case Op::deliver_again: return on_deliver(op, in, block);
    case Op::forget_kept: kept_records_ = {}; return true;
    case Op::wants: return on_wants(in);
    case Op::answer: {
      const std::uint64_t id = in.num();
      const std::uint64_t code = in.num();
      const bool is_known = code <= static_cast<std::uint64_t>(QueueError::expired);
      const QueueError error = is_known ? static_cast<QueueError>(code) : QueueError::unsupported;
      const std::string_view value = in.text();
      if (!in.ok()) return false;
      const Answer done = requests_.take(id);
      if (!done) return true;  // nobody waits any more
      // Views into the block, so that a message in the answer can be kept with it.
      In inside(block->bytes().substr(0, static_cast<std::size_t>(value.data() + value.size() - block->data())));
      inside.raw(static_cast<std::size_t>(value.data() - block->data()));
      done(error, inside, block);
      return true;
    }
    case Op::active:
    case Op::inactive: {
      const HolderId holder = in.num();
      const auto found = consumers_.find(holder);
      if (in.ok() && found != consumers_.end())
        op == Op::active ? found->second.sink->activated() : found->second.sink->deactivated();
      return in.ok();
    }
    case Op::cancelled: {
      const HolderId holder = in.num();
      if (!in.ok()) return false;
      cancel_consumers({holder});
      return true;
    }
    case Op::notice: {
      const auto found = consumers_.find(in.num());
      const std::string_view notice = in.text();
      if (in.ok() && found != consumers_.end()) found->second.sink->on_notice(notice);
      return in.ok();
    }
    case Op::role: {
      const auto found = consumers_.find(in.num());
      const RoleNotice notice{in.num(), in.u8() != 0};
      if (in.ok() && found != consumers_.end()) found->second.sink->on_role(notice);
      return in.ok();
    }
    default: return false;
  }
}

}  // namespace warren::broker::pipe

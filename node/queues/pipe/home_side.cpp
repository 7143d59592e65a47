#include "node/queues/pipe/home_side.h"

#include <algorithm>
#include <utility>

#include "cluster/metadata/catalogue.h"
#include "cluster/metadata/remainder.h"
#include "node/message/added_headers.h"
#include "node/queues/pipe/publish_part.h"
#include "node/queues/pipe/terms_wire.h"

namespace warren::broker::pipe {

namespace {

/// The queues here compare a message's time with this node's clock, so it is not left to another one.
BlockRef arrived(BlockRef block, Millis wall_ms) {
  std::size_t at = 0;
  while (const auto message = record_at(*block, at)) {
    set_arrival(block->data() + at, static_cast<std::uint64_t>(wall_ms));
    at += message->record_size();
  }
  return block;
}

}  // namespace

HomeBatch::HomeBatch(HomeSide& side, std::uint64_t id, BlockRef block)
    : side_(side), id_(id), batch_(new PublishBatch(this)) {
  batch_->block = std::move(block);
  batch_->expect();  // ours, until the last of its queues is named
}

void HomeBatch::on_settled(PublishBatch& batch) { side_.settled(id_, batch); }  // the same here

Out HomeSide::op(Op op) {
  if (link_.full()) link_.cut();
  if (link_.out().empty()) host_.want_pipe_turn();
  Out out(link_.out());
  out.u8(static_cast<std::uint8_t>(op));
  return out;
}

void HomeSide::answer(std::uint64_t request, QueueError error, std::string_view value, const Delivery* with,
                      metadata::QueueUid uid) {
  const std::string_view record = with != nullptr ? with->message.record() : std::string_view();
  link_.prepare(record.size());
  Out out = op(Op::answer);
  out.num(request);
  out.num(static_cast<std::uint64_t>(error));
  out.num(value.size() + record.size());
  out.raw(value);
  if (with != nullptr) link_.append_delivered(uid, *with);
}

// ---- queues that may not be known yet -----------------------------------------------------------------

/// A node-local queue is made here before any other node hears of it.
bool HomeSide::has_ended(metadata::QueueUid uid, const ServedQueue* queue) const {
  if (queue == nullptr) return uid >= metadata::kOwnUids || ended_.contains(uid);
  return is_subscription(lifespan_of(queue->def())) && host_.is_ending(uid);
}

void HomeSide::with_queue(metadata::QueueUid uid, std::size_t bytes, Work work, bool awaits_promotion) {
  const auto waiting = parked_.find(uid);
  auto queue = host_.local_queues().local_queue(uid);
  if (queue && waiting == parked_.end() && !awaits_promotion) return work(queue);
  if (!queue && host_.local_queues().led_elsewhere(uid)) return work(nullptr);  // the peer will hear from its leader
  if ((!queue && has_ended(uid, nullptr)) || !parked_bytes_.has_room_for(bytes)) return work(nullptr);
  awaits_promotion = awaits_promotion && queue;
  const Millis patience = awaits_promotion ? options_.promotion_ms : options_.parked_ms;
  parked_[uid].push_back({std::move(work), host_.pipe_now() + patience, bytes, awaits_promotion});
  parked_bytes_.add(bytes);
}

void HomeSide::in_session(metadata::QueueUid uid, Work work) {
  with_queue(uid, 128, [this, session = session_, work = std::move(work)](const auto& queue) {
    if (session == session_) work(queue);
  });
}

void HomeSide::queue_appeared(metadata::QueueUid uid) {
  const auto found = parked_.find(uid);
  if (found == parked_.end()) return;
  auto all = std::move(found->second);
  parked_.erase(found);
  const auto queue = host_.local_queues().local_queue(uid);
  for (Parked& parked : all) {
    parked_bytes_.subtract(parked.bytes);
    parked.work(queue);
  }
}

void HomeSide::tick(Millis now) {
  review_limits();
  drop_unused_permits();
  std::vector<metadata::QueueUid> late;
  for (const auto& [uid, all] : parked_)
    if (!all.empty() &&
        (all.front().until <= now || (all.front().awaits_promotion && !host_.local_queues().is_standby())))
      late.push_back(uid);
  for (const auto uid : late) queue_appeared(uid);  // with null: it never came
}

// ---- publishing ---------------------------------------------------------------------------------------

void HomeSide::finish_batch() {
  if (repeated_ != 0) {
    if (!pending_.contains(repeated_)) answers_.push_back(repeated_);
    repeated_ = 0;
  }
  if (HomeBatch* batch = std::exchange(open_, nullptr)) batch->batch().answered();
}

bool HomeSide::on_block(In& in, bool same) {
  finish_batch();
  const std::uint64_t id = in.num();
  const std::uint64_t behind = in.num();
  if (!same) last_block_ = {in.text(), nullptr};
  if (records_apart_) last_block_.block = arrived(std::exchange(records_apart_, nullptr), host_.pipe_wall_ms());
  if (!in.ok() || !last_block_.bytes || id == 0 || behind >= id) return false;
  // Everything below was heard of: the peer waits for it no longer.
  refusals_.erase(refusals_.begin(), refusals_.lower_bound(id - behind));
  lost_.erase(lost_.begin(), lost_.lower_bound(id - behind));
  if (id <= last_id_) {
    repeated_ = id;
    return true;
  }
  last_id_ = id;
  if (!last_block_.block) last_block_.block = arrived(Block::copy_of(*last_block_.bytes, kEntryFront), host_.pipe_wall_ms());
  auto batch = std::make_unique<HomeBatch>(*this, id, last_block_.block);
  open_ = batch.get();
  pending_.emplace(id, std::move(batch));
  return true;
}

bool HomeSide::on_publish(In& in, Op op) {
  const metadata::QueueUid uid = in.num();
  const std::uint64_t sequence = op == Op::publish ? 0 : in.num();
  const std::uint64_t n = in.num(in.remaining());
  std::vector<RecordRef> records;
  std::uint64_t number = 0, offset = 0;
  for (std::uint64_t i = 0; i < n && in.ok(); ++i) {
    number += in.num(UINT32_MAX);
    offset += in.num(UINT32_MAX);
    if (open_ != nullptr && !record_at(*open_->batch().block, offset)) in.fail();
    if (number > UINT32_MAX) in.fail();
    records.push_back({static_cast<std::uint32_t>(number), static_cast<std::uint32_t>(offset)});
  }
  if (!in.ok()) return false;
  if (repeated_ != 0) return true;
  if (open_ == nullptr) return false;
  PublishBatchRef batch(&open_->batch());
  if (n == 0 && !all_records(*batch->block, records)) return false;
  batch->count = std::max(batch->count, records.empty() ? 0 : records.back().number + 1);
  if (sequence != 0) batch->origin = {peer_, incarnation_, sequence};
  batch->is_unconfirmed = op == Op::publish_unconfirmed;
  // The peer may have heard of a promotion first. Its clients must not be refused for that.
  const bool awaits_promotion = host_.local_queues().is_standby();
  const auto here = host_.local_queues().local_queue(uid);
  if (has_ended(uid, here.get())) return true;  // a refusal would also hit the block's other queues
  if (here && !parked_.contains(uid) && !awaits_promotion) {
    here->publish(*batch, records);
    return true;
  }
  batch->expect();
  with_queue(uid, batch->block->size(), [batch, uid, records = std::move(records)](const auto& queue) {
    if (queue)
      queue->publish(*batch, records);
    else
      for (const RecordRef& r : records) batch->reject(r.number, uid);
    batch->lost |= !queue && batch->origin.sequence != 0;
    batch->answered();
  }, awaits_promotion);
  return true;
}

void HomeSide::settled(std::uint64_t id, PublishBatch& batch) {
  if (batch.lost) {
    lost_.insert(id);
  } else if (!batch.rejected.empty()) {
    std::sort(batch.rejected.begin(), batch.rejected.end());
    refusals_[id] = {std::move(batch.rejected), std::move(batch.refusals)};
  }
  answers_.push_back(id);
  host_.want_pipe_turn();
  pending_.erase(id);
}

void HomeSide::end_turn() {
  forget_sent_records();
  if (announcing_ && link_.open() && link_.is_confirmed(announcing_->frame)) announce_some();
  resume_starved();
  if (answers_.empty() || !link_.open()) return;
  if (!lost_.empty()) {
    const auto lost = std::partition(answers_.begin(), answers_.end(), [this](auto id) { return !lost_.contains(id); });
    if (lost != answers_.end()) {
      Out out = op(Op::lost);
      out.num(static_cast<std::uint64_t>(answers_.end() - lost));
      for (auto at = lost; at != answers_.end(); ++at) out.num(*at);
      answers_.erase(lost, answers_.end());
    }
  }
  if (answers_.empty()) return;
  if (!refusals_.empty()) tell_reasons();
  Out out = op(Op::answered);
  out.num(answers_.size());
  for (const std::uint64_t id : answers_) {
    out.num(id);
    const auto refused = refusals_.find(id);
    out.num(refused == refusals_.end() ? 0 : refused->second.numbers.size());
    if (refused == refusals_.end()) continue;
    for (const std::uint32_t number : refused->second.numbers) out.num(number);
  }
  answers_.clear();
}

void HomeSide::tell_reasons() {
  for (const std::uint64_t id : answers_) {
    const auto refused = refusals_.find(id);
    if (refused == refusals_.end() || refused->second.reasons.empty()) continue;
    Out out = op(Op::refused);
    out.num(id);
    out.num(refused->second.reasons.size());
    for (const Refusal& refusal : refused->second.reasons) {
      out.num(refusal.record);
      out.num(refusal.queue);
      out.num(static_cast<std::uint64_t>(refusal.reason));
    }
  }
}

// ---- consuming ----------------------------------------------------------------------------------------

bool HomeSide::take_holder(In& in, HolderId& holder) const {
  holder = in.num((HolderId{1} << kHolderBits) - 1);
  return in.ok();
}

bool HomeSide::link_has_room(HolderId holder) {
  if (link_.retained_bytes() < peer_memory_.link_window) return true;
  starved_.holders.insert(holder);
  return false;
}

void HomeSide::write_cancelled(HolderId holder) {
  Out out = op(Op::cancelled);
  out.num(holder);
  consumers_.erase(holder);
}

void HomeSide::write_active(HolderId holder, bool active) {
  op(active ? Op::active : Op::inactive).num(holder);
}

bool HomeSide::on_subscribe(In& in) {
  const std::uint64_t request = in.num();
  const metadata::QueueUid uid = in.num();
  bool has_bad_arguments = false;
  ConsumerSpec spec = take_consumer(in, &has_bad_arguments);
  if (!in.ok()) return false;
  if (has_bad_arguments || spec.holder >> kHolderBits != 0 || consumers_.contains(spec.holder)) {
    note_refusal("a consumer with invalid arguments or an invalid id");
    answer(request, QueueError::unsupported);
    return true;
  }
  // A consumer of a former leader is never refused, because its client would not subscribe again. Nor is a
  // request of the stream protocol, which names no connection.
  if (!spec.again && spec.connection != 0 && !peer_memory_.charges.admits(host_.consumer_account(), spec.connection)) {
    answer(request, QueueError::no_memory);
    return true;
  }
  const HolderId holder = spec.holder;
  spec.holder = mapped(holder);
  spec.node = peer_;
  consumers_.emplace(holder, std::make_unique<HomeConsumer>(*this, uid, holder, options_.consumer_window, request));
  consumers_.at(holder)->charge.emplace(peer_memory_.charges, host_.consumer_account(), spec.connection);
  in_session(uid, [this, request, uid, holder, spec](const std::shared_ptr<ServedQueue>& queue) {
    const auto found = consumers_.find(holder);
    if (found == consumers_.end() || found->second->request() != request)
      return answer(request, QueueError::gone);  // given up meanwhile
    HomeConsumer& sink = *found->second;
    const QueueError error = queue ? queue->subscribe(spec, sink) : missing(uid);
    std::string value;
    if (sink.begin() != 0) Out(value).num(sink.begin());
    if (error == QueueError::none)
      used_.insert(uid);
    else
      consumers_.erase(holder);
    answer(request, error, value);
  });
  return true;
}

bool HomeSide::on_get(In& in) {
  const std::uint64_t request = in.num();
  const metadata::QueueUid uid = in.num();
  HolderId holder = 0;
  if (!take_holder(in, holder)) return false;
  const bool no_ack = static_cast<GetMode>(in.u8()) == GetMode::node_settles;
  if (!in.ok()) return false;
  in_session(uid, [this, request, uid, holder, no_ack](const std::shared_ptr<ServedQueue>& queue) {
    if (!queue) return answer(request, missing(uid));
    used_.insert(uid);
    queue->get(mapped(holder), no_ack, [this, request, uid, session = session_](const GetResult& got) {
      if (session != session_) return;
      std::string value;
      Out out(value);
      out.num(got.remaining);
      out.u8(got.delivery ? 1 : 0);
      if (got.delivery) put_delivery_head(out, *got.delivery);
      answer(request, got.error, value, got.delivery ? &*got.delivery : nullptr, uid);
    });
  });
  return true;
}

bool HomeSide::on_settle(In& in, bool with_headers) {
  const metadata::QueueUid uid = in.num();
  HolderId holder = 0;
  if (!take_holder(in, holder)) return false;
  const std::uint64_t kind = in.num();
  auto positions = take_positions(in);
  std::string_view headers = with_headers ? in.text() : std::string_view();
  if (!in.ok()) return false;
  // A settlement has no answer, so its messages would stay with their holder if it were ignored.
  const bool is_known = kind <= static_cast<std::uint64_t>(Settle::abandoned);
  const Settle how = is_known ? static_cast<Settle>(kind) : Settle::requeue;
  if (!is_known || headers.size() > kAddedHeadersBytesMax) {
    note_refusal("an unknown outcome, or too many headers with an outcome");
    headers = {};
  }
  // Nothing is held in a queue that is not known, and nothing of it was delivered.
  if (const auto queue = host_.local_queues().local_queue(uid)) queue->settle(mapped(holder), positions, how, headers);
  return true;
}

bool HomeSide::on_request(In& in) {
  const std::uint64_t id = in.num();
  const metadata::QueueUid uid = in.num();
  HolderId holder = 0;
  if (!take_holder(in, holder)) return false;
  const LeaderRequest request = take_request(in);
  if (!in.ok()) return false;
  const auto done = [this, id, session = session_](const LeaderReply& reply) {
    if (session != session_ || id == 0) return;
    std::string value;
    Out out(value);
    out.u8((reply.is_at_end ? 1 : 0) | (reply.has_room ? 2 : 0));
    out.text(reply.facts);
    answer(id, reply.error, value);
  };
  // Requests go only to a leader that has said that it serves, so they never wait for their queue.
  if (const auto queue = host_.local_queues().local_queue(uid)) {
    used_.insert(uid);
    queue->request(mapped(holder), request, done);
  } else {
    done({missing(uid)});
  }
  return true;
}

bool HomeSide::on_ask(In& in, Op op) {
  const std::uint64_t request = in.num();
  const metadata::QueueUid uid = in.num();
  const std::uint8_t what = in.u8();
  PendingRequest pending;
  if (op == Op::ask_until) {
    // The peer vouches for the caller until the deadline.
    const auto deadline = static_cast<Millis>(in.num());
    pending = {RequestKind::unlisted, Requester([&host = host_, deadline] { return host.pipe_wall_ms() <= deadline; })};
    pending.set_id({peer_, incarnation_, in.num()});
  }
  if (!in.ok()) return false;
  if (what < 1 || what > static_cast<std::uint8_t>(Question::end)) {
    note_refusal("an unknown request");
    answer(request, QueueError::unsupported);
    return true;
  }
  in_session(uid, [this, request, uid, pending, question = static_cast<Question>(what)](const auto& queue) {
    if (!queue) return answer(request, missing(uid));
    if (pending.is_abandoned()) return answer(request, QueueError::expired);
    if (question == Question::letters_sent)
      return host_.await_letters(uid, [this, request, session = session_](bool is_served) {
        if (session == session_) answer(request, is_served ? QueueError::none : QueueError::home_down);
      });
    if (question >= Question::end_unused) return end_queue(request, uid, question, pending.requester());
    if (question == Question::depth) return answer_depth(request, uid);
    std::string value;
    Out out(value);
    const auto later = [this, request, session = session_](const auto& answer_of) {
      if (session != session_) return;
      std::string number;
      Out(number).num(answer_of.value);
      answer(request, answer_of.error, number);
    };
    switch (question) {
      case Question::purge: return queue->purge(pending, later);
      case Question::settled: return queue->ask_settled(later);
      case Question::stats: put_stats(out, queue->stats()); break;
      case Question::consumers: put_infos(out, queue->consumers()); break;
      case Question::touched: queue->touched(); break;
      case Question::pause: queue->set_paused(true); break;
      case Question::resume: queue->set_paused(false); break;
      default: break;
    }
    answer(request, QueueError::none, value);
  });
  return true;
}

/// Who declares a queue asks for it, and is not to get one that ends.
void HomeSide::answer_depth(std::uint64_t request, metadata::QueueUid uid) {
  const auto asked = host_.local_queues().local_queue(uid);
  const bool was_remainder = asked && metadata::is_remainder(asked->def());
  host_.when_judged(uid, [this, request, uid, was_remainder, session = session_] {
    if (session != session_) return;
    const auto queue = host_.local_queues().local_queue(uid);
    if (!queue) return answer(request, missing(uid));
    if (host_.is_ending(uid) || metadata::is_remainder(queue->def()) != was_remainder) return answer(request, QueueError::gone);
    const QueueDepth depth = queue->depth();
    std::string value;
    Out out(value);
    out.num(depth.ready);
    out.num(depth.consumers);
    answer(request, QueueError::none, value);
  });
}

void HomeSide::end_queue(std::uint64_t request, metadata::QueueUid uid, Question question, const Requester& requester) {
  const bool has_both = question == Question::end_unused_empty;
  const DeleteIf condition{has_both || question == Question::end_unused, has_both || question == Question::end_empty, requester};
  host_.end_queue(uid, condition, [this, request, session = session_](const QueueDeletion& end) {
    if (session != session_) return;
    std::string value;
    Out out(value);
    out.num(end.messages.value_or_one());
    out.text(end.result ? "" : end.result.error().text);
    answer(request, end.refused, value);
  });
}

bool HomeSide::on_op(Op op, In& in) {
  if (is_publish(op)) return on_publish(in, op);
  if (op == Op::block || op == Op::same_block) return on_block(in, op == Op::same_block);
  if (op == Op::terms) {
    PublishBatch repeated(nullptr);
    take_terms(in, base_, open_ != nullptr ? open_->batch() : repeated);
    return in.ok();
  }
  finish_batch();
  switch (op) {
    case Op::subscribe: return on_subscribe(in);
    case Op::get: return on_get(in);
    case Op::request: return on_request(in);
    case Op::grant: return on_grant(in);
    case Op::delivery_limits: return on_delivery_limits(in);
    case Op::settle:
    case Op::settle_with: return on_settle(in, op == Op::settle_with);
    case Op::ask: case Op::ask_until: return on_ask(in, op);
    case Op::report: return on_report(in);
    case Op::debts: {
      const std::uint64_t request = in.num();
      const std::string_view removal = in.text();
      if (!in.ok()) return false;
      host_.count_debts(removal, [this, request, session = session_](std::uint64_t owed) {
        std::string value;
        Out(value).num(owed);
        if (session == session_) answer(request, QueueError::none, value);
      });
      return true;
    }
    case Op::who_leads: {
      const metadata::QueueUid uid = in.num();
      if (in.ok()) host_.local_queues().on_who_leads(peer_, uid);
      return in.ok();
    }
    case Op::unsubscribe: {
      const std::uint64_t request = in.num();
      const metadata::QueueUid uid = in.num();
      HolderId holder = 0;
      if (!take_holder(in, holder)) return false;
      if (auto queue = host_.local_queues().local_queue(uid)) queue->unsubscribe(mapped(holder));
      consumers_.erase(holder);
      answer(request, QueueError::none);
      return true;
    }
    case Op::release: {
      const metadata::QueueUid uid = in.num();
      HolderId holder = 0;
      if (!take_holder(in, holder)) return false;
      if (auto queue = host_.local_queues().local_queue(uid)) queue->release(mapped(holder));
      consumers_.erase(holder);
      return true;
    }
    default: return false;
  }
}

// ---- sessions -----------------------------------------------------------------------------------------

void HomeSide::on_open(std::uint64_t slot) {
  base_ = slot << kHolderBits;
  if (incarnation_ != link_.peer_incarnation()) {
    forget_publisher();
    incarnation_ = link_.peer_incarnation();
  }
  announcing_ = Announcing{};  // clang 14 refuses emplace() for this nested type.
  announce_some();
}

void HomeSide::forget_publisher() {
  open_ = nullptr;
  repeated_ = 0;
  pending_.clear();  // what is on its way into queues stays; nobody hears of it
  refusals_.clear();
  lost_.clear();
  answers_.clear();
  last_id_ = 0;
}

void HomeSide::on_loss(Loss) {
  last_block_ = {};
  finish_batch();
  ++session_;
  host_.local_queues().on_session_lost(peer_);
  for (const auto uid : std::exchange(used_, {}))
    if (auto queue = host_.local_queues().local_queue(uid)) queue->suspend_node(peer_, base_);
  consumers_.clear();
  starved_.holders.clear();
  peer_memory_.limits = {};
  peer_memory_.records = {};
}

}  // namespace warren::broker::pipe

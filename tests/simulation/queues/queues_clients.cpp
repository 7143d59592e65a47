// What clients of the queues do, and what they may rely on.
#include "tests/simulation/queues/queues.h"

#include "tests/simulation/queues/queue_discs.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace warren::simulation {

using broker::Settle;

namespace {

/// A message that was gone for all may still be on its way to a client of a leader that did not know: as long as a
/// stream can be held up.
constexpr Micros kOnItsWay = 12'000'000;
constexpr Micros kTicks = 40'000;  ///< one at each side

struct Kind {
  std::size_t filler;
  std::uint8_t priority;
  bool persistent;
};

broker::PublishBatchRef make_batch(broker::Publisher& publisher, const std::vector<MessageId>& ids, const Kind& kind,
                                   std::vector<broker::RecordRef>& records) {
  constexpr std::string_view kProperties("\0\0", 2);
  broker::PublishBatchRef batch(new broker::PublishBatch(&publisher));
  const std::size_t body = sizeof(MessageId) + kind.filler;
  batch->block = Block::make(ids.size() * broker::record_bytes(0, 1, kProperties.size(), body));
  for (const MessageId& id : ids) {
    broker::RecordHeader header{};
    header.body_size = static_cast<std::uint32_t>(body);
    header.flags = kind.persistent ? broker::kPersistent : 0;
    header.priority = kind.priority;
    header.expiration_ms = broker::kNoExpiration;
    records.push_back({batch->count++, static_cast<std::uint32_t>(batch->block->size())});
    char* at = broker::append_record(*batch->block, header, "", "q", kProperties);
    std::memcpy(at, &id, sizeof id);
    std::memset(at + sizeof id, 'x', kind.filler);
  }
  return batch;
}

}  // namespace

Queues::Client::Client(Queues& all, int slot, QueueUid queue, std::uint32_t name)
    : all_(all),
      slot_(slot),
      uid_(queue),
      name_(name),
      other_(std::array<QueueUid, 3>{5, 7, 9}[all.world_.prng.below(3)]),
      getter_(host().broker->next_holder()),
      queue_(host().broker->queues().endpoint(queue)) {
  if (!queue_) throw Violation{"queues-stay", fmt::format("n{} knows no q{}", host().id.value, queue)};
}

Queues::Host& Queues::Client::host() const { return *all_.hosts_[static_cast<std::size_t>(slot_)]; }
broker::QueueEndpoint& Queues::Client::queue() const { return *queue_; }

void Queues::Client::act() {
  if (all_.expires(uid_)) return use_at_times();
  Prng& prng = all_.world_.prng;
  if (full_ && prng.chance(1, 2)) {
    full_ = false;
    if (consumer_ != 0) queue().resume(consumer_);
  }
  switch (prng.below(16)) {
    case 0: case 1: case 2: case 3: case 4: case 5:
      return publish(prng.between(1, 6));
    case 6: case 7: case 8: case 9:
      for (std::uint64_t n = prng.below(1 + held_.size()); n > 0; --n) settle(prng.below(held_.size()), Settle::ack);
      return;
    case 10:
      if (!held_.empty()) {
        const Settle how = prng.chance(1, 2) ? Settle::requeue : rejects();
        settle(prng.below(held_.size()), how);
      }
      return;
    case 11: full_ = full_ || prng.chance(1, 4); return;
    case 12: return get();
    case 13:
      if (prng.chance(1, 8)) return leave();
      if (prng.chance(1, 40)) queue().purge(broker::PendingRequest(), [](broker::Asked<std::uint64_t>) {});
      return;
    default:
      if (consumer_ == 0) subscribe();
  }
}

/// What is rejected goes elsewhere, or is gone: then nobody could tell it from lost.
Settle Queues::Client::rejects() const {
  if (has("x-dead-letter-exchange")) return Settle::reject;
  return queue().def().level == metadata::CompatLevel::v4_3 ? Settle::failed : Settle::requeue;
}

void Queues::Client::acknowledge_all() {
  // Where they are kept until a full queue takes them, dead letters may wait for a minute.
  const bool rejects = has("x-dead-letter-exchange") && !has("x-dead-letter-strategy");
  while (!held_.empty()) settle(held_.size() - 1, rejects && held_.size() % 3 == 0 ? Settle::reject : Settle::ack);
  if (std::exchange(full_, false) && consumer_ != 0) queue().resume(consumer_);
  if (all_.expires(uid_)) return leave();
  if (exclusive_) leave();  // others want some, too
  if (consumer_ == 0) subscribe();
}

std::string Queues::Client::waits_for() const {
  if (!open_.empty()) return fmt::format("{} batches without an answer, from {}", open_.size(), open_.begin()->first);
  if (busy_) return "the answer of its queue";
  return held_.empty() ? "" : fmt::format("{} deliveries", held_.size());
}

void Queues::Client::publish(std::uint64_t count) {
  std::vector<MessageId> ids;
  for (std::uint64_t i = 0; i < count; ++i) ids.push_back({name_, ++sent_});
  std::vector<broker::RecordRef> records;
  Prng& prng = all_.world_.prng;
  const Kind kind{prng.chance(1, 30) ? prng.below(20'000) : prng.below(100), static_cast<std::uint8_t>(prng.below(6)), !prng.chance(1, 10)};
  const auto batch = make_batch(*this, ids, kind, records);
  batch->first_seq = ids.front().number;
  if (!kind.persistent) transient_.insert(batch->first_seq);
  open_[batch->first_seq] = batch->count;
  batch->expect();
  queue().publish(*batch, records);
  if (other_ != uid_ && prng.chance(1, 4)) {
    twofold_.insert(batch->first_seq);
    const auto other = host().broker->queues().endpoint(other_);
    if (!other) throw Violation{"queues-stay", fmt::format("n{} knows no q{}", host().id.value, other_)};
    other->publish(*batch, records);
  }
  batch->answered();
}

void Queues::Client::on_settled(broker::PublishBatch& batch) try {
  if (open_.erase(batch.first_seq) == 0)
    throw Violation{"one-answer", fmt::format("client {} is told again of {}", name_, batch.first_seq)};
  std::vector<QueueUid> queues{uid_};
  if (twofold_.erase(batch.first_seq) != 0) queues.push_back(other_);
  if (transient_.erase(batch.first_seq) != 0) queues.clear();  // the end of their nodes may be theirs
  for (std::uint32_t i = 0; i < batch.count; ++i) {
    if (std::find(batch.rejected.begin(), batch.rejected.end(), i) != batch.rejected.end()) {
      ++all_.refused_;
      continue;
    }
    const MessageId id{name_, static_cast<std::uint32_t>(batch.first_seq) + i};
    for (const QueueUid uid : queues) {
      const bool is_deleted = all_.truth(uid).is_deleted() || host().broker->catalogue().find_queue(uid) == nullptr;
      if (!all_.truth(uid).has(id) && !is_deleted)
        throw Violation{"confirmed-stored", fmt::format("q{} {}.{} is confirmed, and no majority has it", uid, id.publisher, id.number)};
      all_.second_disc_->confirmed(uid, id);
      all_.confirmed_.emplace(uid, id.value());
    }
    ++all_.confirms_;
  }
} catch (const Violation& violation) {
  all_.world_.throw_later(violation);
}

void Queues::Client::subscribe() {
  if (std::exchange(busy_, true)) return;
  broker::ConsumerSpec spec;
  spec.holder = host().broker->next_holder();
  spec.tag = fmt::format("c{}", name_);
  Prng& prng = all_.world_.prng;
  const bool single = has("x-single-active-consumer");  // all depends on its pace
  spec.prefetch = all_.quiet_ ? 0 : static_cast<std::uint32_t>(prng.between(single ? 20 : 0, single ? 40 : 19));
  spec.priority = prng.chance(1, 4) ? 5 : 0;
  spec.exclusive = exclusive_ = !all_.quiet_ && !single && queue().def().type == metadata::QueueType::classic && prng.chance(1, 20);
  const broker::HolderId holder = spec.holder;
  consumer_ = holder;
  say("subscribes as {}", holder);
  queue().subscribe(std::move(spec), *this, [this, holder, began = all_.world_.now()](broker::QueueError refused) {
    busy_ = false;
    attached_at_ = began;  // The answer may come late, from a former leader.
    if (refused != broker::QueueError::none && consumer_ == holder) consumer_ = 0;
  });
}

void Queues::Client::get() {
  if (std::exchange(busy_, true)) return;
  say("asks for one as {}", getter_);
  getting_ = true;
  queue().get(getter_, false, [this, began = all_.world_.now()](const broker::GetResult& got) {
    busy_ = getting_ = false;
    if (got.error == broker::QueueError::none) all_.used(uid_, began);
    if (got.delivery) deliver(*got.delivery);
  });
}

void Queues::Client::deliver(const broker::Delivery& delivery) {
  const MessageId id = MessageId::of(delivery.message.body());
  const auto story = [&] { return fmt::format("q{} {}.{} at {} to client {}", uid_, id.publisher, id.number, delivery.position, name_); };
  held_.push_back({delivery.holder, delivery.position, id});
  say("gets {} for {}{}", delivery.position, delivery.holder, delivery.redelivered ? ", again" : "");
  all_.came_.emplace(uid_, id.value());
  ++all_.deliveries_;
  const QueueTruth& truth = all_.truth(uid_);
  // In a cluster of one node, as after a forced start, a classic queue delivers before its sync.
  const bool is_only_node = all_.forced_boots_ && host().broker->catalogue().members().size() < 2;
  const bool unlogged = (!delivery.message.persistent() || is_only_node) && all_.may_be_lone(uid_);
  if (!truth.has(id) && !unlogged) throw Violation{"delivered-stored", story() + ", and no majority has it"};
  const Micros gone = truth.removed_at(delivery.position);
  if (gone != 0 && gone + kOnItsWay < all_.world_.now())
    throw Violation{"settled-is-gone", story() + ", though it was acknowledged long ago"};
  // A leader here that another has replaced stops with its lease.
  broker::Broker& broker = *host().broker;
  if (broker.queues().leader_of(uid_) == host().id.value && broker.queues().queue(uid_)) {
    const Host* leader = all_.leader_of(uid_);
    if (leader && leader != &host() && all_.led_for(*leader, uid_) > all_.lease() + kTicks &&
        leader->replica->core(uid_)->term() > host().replica->core(uid_)->term())
      throw Violation{"deposed-leader-stops", story() + fmt::format(" by n{}, while n{} leads", host().id.value, leader->id.value)};
  }
  if (delivery.redelivered) {
    ++all_.again_;
    return;
  }
  if (truth.takes_dead_letters()) return;  // twice, when a leader fell before it heard that they had come
  // The only copy forgets with its node that it had them, and the publisher's node sends them again.
  if (unlogged) return;
  if (!all_.fresh_.emplace(uid_, id.value()).second) throw Violation{"new-once", story() + " came as new again"};
  if (std::exchange(recoveries_, all_.recovered_) != all_.recovered_) last_new_.clear();  // it may begin again
  int level = has("x-max-priority") ? std::min<int>(delivery.message.priority(), 3) : 0;
  if (queue().def().level == metadata::CompatLevel::v4_3) level = broker::ranked_priority(delivery.message);
  std::uint32_t& last = last_new_[{delivery.holder, id.publisher, level}];
  if (id.number <= last) throw Violation{"fifo", story() + fmt::format(" came behind {}", last)};
  last = id.number;
}

void Queues::Client::cancelled() {
  say("loses consumer {}", consumer_);
  // The client keeps its deliveries, because the next leader may only have had no place for the consumer.
  consumer_ = 0;
}

void Queues::Client::settle(std::size_t at, Settle how) {
  const Held held = held_[at];
  say("{} {} of {}", how == Settle::ack ? "acknowledges" : "gives back", held.position, held.holder);
  held_.erase(held_.begin() + static_cast<std::ptrdiff_t>(at));
  if (how == Settle::ack) all_.truth(uid_).acknowledged(held.id);
  if (uid_ == 7 && how == Settle::reject) all_.deaths_.rejected(held.id.value());
  queue().settle(held.holder, std::span(&held.position, 1), how);
}

/// Cancels its consumer, or closes its channel: then what it holds comes back.
void Queues::Client::leave() {
  if (getting_) {  // nobody waits for the answer any more, and it must take nothing along
    busy_ = getting_ = false;
    std::erase_if(held_, [this](const Held& held) { return held.holder == getter_; });
    return queue().release(getter_);
  }
  if (consumer_ == 0 || busy_) return;
  if (surely_consumes(uid_)) all_.used(uid_, all_.world_.now());
  const broker::HolderId holder = std::exchange(consumer_, 0);
  if (all_.world_.prng.chance(1, 2)) {
    busy_ = true;
    say("cancels {}", holder);
    queue().unsubscribe(holder, [this] { busy_ = false; });
    return;
  }
  say("releases {}", holder);
  std::erase_if(held_, [holder](const Held& held) { return held.holder == holder; });
  queue().release(holder);
}

}  // namespace warren::simulation

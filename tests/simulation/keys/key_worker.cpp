#include "tests/simulation/keys/key_worker.h"

#include <cstring>
#include <utility>

namespace warren::simulation {

KeyWorker::KeyWorker(World& world, broker::Broker& broker, KeyedQueue& queue, std::uint32_t name)
    : world_(world),
      broker_(broker),
      queue_(queue),
      endpoint_(broker.queues().endpoint(queue.truth.queue())),
      name_(name),
      getter_(broker.next_holder()) {
  if (!endpoint_)
    throw Violation{"queues-stay", fmt::format("a node knows no q{}", queue.truth.queue())};
}

void KeyWorker::act() {
  using broker::Settle;
  constexpr std::uint64_t kBacklogMax = 80, kUnconfirmedMax = 6;
  Prng& prng = world_.prng;
  if (queue_.truth.live() < kBacklogMax && unconfirmed_ < kUnconfirmedMax && prng.chance(1, 3))
    for (auto n = prng.between(1, 4); n > 0; --n) publish();
  if (world_.now() < stalled_until_) return;
  if (prng.chance(1, 2)) read_again();
  for (auto n = prng.below(1 + held_.size()); n > 0; --n) {
    constexpr Settle kFailures[] = {Settle::requeue, Settle::failed, Settle::reject};
    const Settle how = prng.chance(3, 4) ? Settle::ack : kFailures[prng.below(3)];
    settle(prng.chance(3, 4) ? 0 : prng.below(held_.size()), how);
  }
  if (prng.chance(1, 100)) stalled_until_ = world_.now() + prng.between(0, 5'000'000);
  if (prng.chance(1, 20)) is_full_ = true;
  if (is_asking_) return;
  if (prng.chance(1, 15)) return get();
  if (consumer_ != 0 && prng.chance(1, 15)) return leave();
  if (consumer_ == 0 && prng.chance(1, queue_.awaits_policy ? 40 : 8)) subscribe();
}

void KeyWorker::drain() {
  if (keeps_backlog_) return;
  read_again();
  while (!held_.empty()) settle(0, broker::Settle::ack);
  if (consumer_ == 0 && !is_asking_) subscribe();
}

void KeyWorker::leave_backlog() {
  keeps_backlog_ = true;
  for (int n = 0; n < 4; ++n) publish();
}

void KeyWorker::set_past_grace(bool may_be_past) {
  may_be_past_grace_ = may_be_past;
  if (may_be_past) queue_.checker.forfeit(name_);
}

void KeyWorker::publish() {
  constexpr std::string_view kNoProperties("\0\0", 2);
  const MessageId id{name_, ++published_};
  const std::string key = queue_.key_of(id.value());
  broker::RecordHeader header{};
  header.body_size = sizeof id;
  header.flags = broker::kPersistent;
  header.priority = static_cast<std::uint8_t>(world_.prng.below(8));
  header.expiration_ms = broker::kNoExpiration;
  const broker::PublishBatchRef batch(new broker::PublishBatch(this));
  batch->block = Block::make(broker::record_bytes(0, key.size(), kNoProperties.size(), sizeof id));
  std::memcpy(broker::append_record(*batch->block, header, "", key, kNoProperties), &id, sizeof id);
  batch->count = 1;
  batch->first_seq = id.number;
  ++unconfirmed_;
  const broker::RecordRef record{0, 0};
  batch->expect();
  endpoint_->publish(*batch, {&record, 1});
  batch->answered();
}

void KeyWorker::on_settled(broker::PublishBatch& batch) try {
  --unconfirmed_;
  const MessageId id{name_, static_cast<std::uint32_t>(batch.first_seq)};
  if (batch.rejected.empty() && !queue_.truth.has(id))
    throw Violation{"confirmed-stored",
                    fmt::format("q{} lacks {}.{}", queue_.truth.queue(), name_, id.number)};
} catch (const Violation& violation) {
  world_.throw_later(violation);
}

void KeyWorker::subscribe() {
  broker::ConsumerSpec spec;
  spec.holder = consumer_ = broker_.next_holder();
  spec.tag = fmt::format("worker{}", name_);
  spec.prefetch = static_cast<std::uint32_t>(world_.prng.below(8));
  predates_policy_[consumer_] = queue_.awaits_policy;
  is_asking_ = true;
  trace("subscribes", consumer_);
  endpoint_->subscribe(std::move(spec), *this, [this](broker::QueueError refusal) {
    is_asking_ = false;
    if (refusal != broker::QueueError::none) consumer_ = 0;
  });
}

void KeyWorker::get() {
  predates_policy_[getter_] = queue_.awaits_policy;
  is_asking_ = true;
  trace("asks", getter_);
  endpoint_->get(getter_, false, [this](const broker::GetResult& result) {
    is_asking_ = false;
    if (result.delivery) deliver(*result.delivery);
  });
}

void KeyWorker::deliver(const broker::Delivery& delivery) {
  const MessageId id = MessageId::of(delivery.message.body());
  KeyChecker::Receipt receipt{.holder = {name_, delivery.holder},
                              .key = queue_.key_of(id.value()),
                              .position = delivery.position,
                              .may_predate_policy = predates_policy_.at(delivery.holder),
                              .may_be_past_grace = may_be_past_grace_};
  queue_.truth.each_live_before(delivery.position, [&](broker::Position at, std::uint64_t other) {
    if (queue_.key_of(other) == receipt.key) receipt.predecessors.push_back(at);
  });
  trace("gets " + receipt.key, delivery.holder, delivery.position);
  queue_.checker.received(receipt);
  held_.push_back({delivery.holder, delivery.position, id});
  if (receipt.may_predate_policy || receipt.may_be_past_grace) {
    ++queue_.counts["excused deliveries"];
    return;
  }
  ++queue_.counts["checked deliveries"];
  if (delivery.delivery_count != 0) ++queue_.counts["deliveries after a return"];
  if (!receipt.predecessors.empty()) ++queue_.counts["deliveries beside a predecessor"];
}

void KeyWorker::settle(std::size_t index, broker::Settle how) {
  const Held held = held_[index];
  held_.erase(held_.begin() + static_cast<std::ptrdiff_t>(index));
  const bool removes = how == broker::Settle::ack || how == broker::Settle::reject;
  trace(!removes                     ? "returns"
        : how == broker::Settle::ack ? "acknowledges"
                                     : "rejects",
        held.holder, held.position);
  if (removes) queue_.truth.acknowledged(held.id);
  queue_.checker.settled({name_, held.holder}, held.position, removes);
  endpoint_->settle(held.holder, {&held.position, 1}, how);
}

/// Cancels the consumer and keeps its messages, or closes the channel, which returns them.
void KeyWorker::leave() {
  const broker::HolderId holder = std::exchange(consumer_, 0);
  if (world_.prng.chance(1, 2)) {
    is_asking_ = true;
    trace("cancels", holder);
    return endpoint_->unsubscribe(holder, [this] { is_asking_ = false; });
  }
  trace("closes", holder);
  for (const Held& held : held_) queue_.checker.settled({name_, holder}, held.position, false);
  std::erase_if(held_, [holder](const Held& held) { return held.holder == holder; });
  endpoint_->release(holder);
}

void KeyWorker::read_again() {
  if (std::exchange(is_full_, false) && consumer_ != 0) endpoint_->resume(consumer_);
}

void KeyWorker::trace(std::string_view action, broker::HolderId holder, broker::Position position) {
  world_.trace("q{} worker {} of n{} {} holder={} position={}", queue_.truth.queue(), name_,
               broker_.options().self, action, holder, position);
}

}  // namespace warren::simulation

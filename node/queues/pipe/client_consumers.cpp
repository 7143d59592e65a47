// ClientSide: consumers of the peer's queues, and what they hold.
#include "node/queues/pipe/client_side.h"

#include <algorithm>
#include <utility>

namespace warren::broker::pipe {

namespace {

/// Positions in one operation; the home node takes no more than kPositionsMax.
constexpr std::size_t kPositionsTogether = 1 << 16;
static_assert(kPositionsTogether <= kPositionsMax);

/// The deliveries that the sink's shared prefetch allows behind the `buffered` ones.
std::uint64_t room_behind(const ConsumerSink& sink, bool no_ack, std::uint64_t buffered) {
  const std::uint64_t room = sink.room();
  if (room == 0) (void)sink.can_take();  // refused, it resumes when there is room
  if (room == ConsumerSink::kNoLimit || (no_ack && room != 0)) return ConsumerSink::kNoLimit;
  return room - std::min(room, buffered);
}

}  // namespace

void ClientSide::subscribe(const metadata::QueueDef& queue, ConsumerSpec spec, ConsumerSink& sink,
                           std::function<void(QueueError)> done) {
  if (!reachable_) return done(QueueError::home_down);
  const HolderId holder = spec.holder;
  Consumer fresh{};
  fresh.uid = queue.uid;
  Consumer& consumer = consumers_.emplace(holder, std::move(fresh));
  consumer.sink = &sink;
  consumer.no_ack = spec.no_ack;
  consumer.stream = queue.type == metadata::QueueType::stream;
  const std::uint64_t id =
      request(queue.uid, holder,
              [this, holder, done = std::move(done)](QueueError error, In& in, const BlockRef&) {
                const auto found = consumers_.find(holder);
                if (error != QueueError::none && found != consumers_.end()) {
                  const auto left = std::move(found->second.left);  // it wanted to go meanwhile
                  consumers_.erase(found);
                  if (left) left();
                } else if (found != consumers_.end() && found->second.stage == Stage::asked) {
                  found->second.stage = Stage::attached;
                  if (in.remaining() != 0) found->second.sink->starts_at(in.num());
                }
                done(error);
              });
  Out out = op(Op::subscribe);
  out.num(id);
  out.num(queue.uid);
  put_consumer(out, spec);
  allow(consumer, holder, true);
}

void ClientSide::unsubscribe(metadata::QueueUid uid, HolderId holder, std::function<void()> done) {
  const auto found = consumers_.find(holder);
  if (found == consumers_.end()) return done();
  Consumer& consumer = found->second;
  consumer.stage = Stage::leaving;
  consumer.left = std::move(done);
  if (!consumer.no_ack) give_back(consumer, holder);
  const std::uint64_t id = request(uid, holder, [this, holder](QueueError, In&, const BlockRef&) {
    if (const auto at = consumers_.find(holder); at != consumers_.end()) {
      at->second.left_at_home = true;
      finish_leaving(holder);
    }
  });
  Out out = op(Op::unsubscribe);
  out.num(id);
  out.num(uid);
  out.num(holder);
}

void ClientSide::finish_leaving(HolderId holder) {
  const auto found = consumers_.find(holder);
  if (found == consumers_.end() || !found->second.left_at_home || !found->second.buffered.empty()) return;
  auto left = std::move(found->second.left);
  consumers_.erase(found);
  left();
}

void ClientSide::resume(HolderId holder) {
  const auto found = consumers_.find(holder);
  if (found == consumers_.end()) return;
  if (found->second.buffered.empty()) permits_.grant(found->second.permit, holder, *found->second.sink);
  if (found->second.buffered.empty()) return allow(found->second, holder, found->second.sink->room() == 0);
  resumed_.push_back(holder);
  host_.want_pipe_turn();
}

void ClientSide::pump() {
  const auto holders = std::exchange(resumed_, {});
  for (const HolderId holder : holders) {
    const auto found = consumers_.find(holder);
    if (found == consumers_.end()) continue;
    Consumer& consumer = found->second;
    while (!consumer.buffered.empty() && consumer.takes()) {
      const Buffered next = std::move(consumer.buffered.front());
      consumer.buffered.pop_front();
      take(consumer, next.delivery(holder));
    }
    if (consumer.buffered.empty()) permits_.grant(consumer.permit, holder, *consumer.sink);
    look_for_room(consumer, holder);
    finish_leaving(holder);
  }
  if (!crowded_.empty()) give_back_late();
}

/// The queue no longer has what it delivers without acknowledgements: it goes to the client, also when the channel's shared
/// prefetch was used up meanwhile.
bool ClientSide::Consumer::takes() const { return sink->can_take() || (no_ack && sink->room() == 0); }

/// Before the way to the queue ends: what it delivered without acknowledgements is nowhere else.
void ClientSide::Consumer::take_rest(HolderId holder) {
  for (; no_ack && !buffered.empty(); buffered.pop_front()) sink->deliver(buffered.front().delivery(holder));
}

/// Other consumers of the channel may have used its shared prefetch up. An acknowledgement mostly makes room soon; until
/// then no more is to come.
void ClientSide::look_for_room(Consumer& consumer, HolderId holder) {
  const bool crowded = !consumer.buffered.empty() && consumer.sink->room() == 0;
  if (crowded) allow(consumer, holder, true);
  if (!crowded || consumer.stream || !link_.second())
    consumer.crowded_since = 0;
  else if (consumer.crowded_since == 0) {
    consumer.crowded_since = host_.pipe_now();
    crowded_.insert(holder);
  }
}

/// What a channel has had no room for since a while.
void ClientSide::give_back_late() {
  constexpr Millis kSoon = 100;
  const Millis now = host_.pipe_now();
  for (auto at = crowded_.begin(); at != crowded_.end();) {
    const auto found = consumers_.find(*at);
    const Millis since = found == consumers_.end() ? 0 : found->second.crowded_since;
    if (since != 0 && now - since < kSoon) {
      ++at;
      continue;
    }
    if (since != 0) {
      found->second.crowded_since = 0;
      give_back(found->second, found->first);
    }
    at = crowded_.erase(at);
  }
}

/// What the channel has not seen; another consumer may have it.
void ClientSide::give_back(Consumer& consumer, HolderId holder) {
  if (consumer.buffered.empty()) return;
  std::vector<Position> unseen;
  for (const Buffered& b : consumer.buffered) {
    unseen.push_back(b.position);
    owe(consumer, holder, MessageView(b.record).record_size());
  }
  consumer.buffered.clear();
  allow(consumer, holder, true);  // before it comes again
  settle(consumer.uid, holder, unseen, Settle::unseen);
}

Delivery ClientSide::Buffered::delivery(HolderId holder) const {
  Delivery d;
  d.holder = holder;
  d.position = position;
  d.message = MessageView(record);
  d.block = &block.ref();
  d.redelivered = redelivered;
  d.delivery_count = delivery_count;
  d.failed_count = failed_count;
  return d;
}

void ClientSide::take(Consumer& consumer, const Delivery& d) {
  consumer.sink->deliver(d);
  owe(consumer, d.holder, d.message.record_size());
  allow(consumer, d.holder, false);
}

ClientSide::Buffered ClientSide::Buffered::of(const Delivery& d, MemoryAccount* account) {
  const bool copies = PinnedBlock::is_wasteful(**d.block, d.message.record_size(), account);
  BlockRef block = copies ? Block::copy_of(d.message.record()) : *d.block;
  const char* const record = copies ? block->data() : d.message.raw();
  return {d.position, d.delivery_count, d.failed_count, d.redelivered, {std::move(block), account}, record};
}

/// The credit that is owed may be more than a smaller window, so it is paid at once.
void ClientSide::tell_delivery_limits() {
  if (!reachable_ || !permits_.tell_limits()) return;
  for (auto& [holder, consumer] : consumers_)
    if (consumer.owed != 0) pay_credit(consumer, holder);
}

bool ClientSide::on_wants(In& in) {
  const auto found = consumers_.find(in.num());
  const std::uint64_t bytes = in.num(UINT32_MAX);
  if (!in.ok() || found == consumers_.end()) return in.ok();
  found->second.permit = {bytes, {}};
  resume(found->first);
  return true;
}

void ClientSide::allow(Consumer& consumer, HolderId holder, bool exactly) {
  const std::uint64_t room = room_behind(*consumer.sink, consumer.no_ack, consumer.buffered.size());
  const std::uint64_t deliveries = room == ConsumerSink::kNoLimit ? room : consumer.came + room;
  if (deliveries == consumer.allowed || !reachable_ || !link_.second()) return;
  exactly |= consumer.no_ack;
  if (!exactly && (deliveries < consumer.allowed || consumer.allowed - consumer.came > room / 2)) return;
  consumer.allowed = deliveries;
  Out out = op(Op::allow);
  out.num(holder);
  out.num(deliveries);
}

void ClientSide::owe(Consumer& consumer, HolderId holder, std::size_t record_bytes) {
  consumer.owed += record_bytes + kDeliveryCost;
  if (consumer.owed >= permits_.window(options_.consumer_window) / 4) pay_credit(consumer, holder);
}

void ClientSide::pay_credit(Consumer& consumer, HolderId holder) {
  Out out = op(Op::credit);
  out.num(consumer.uid);
  out.num(holder);
  out.num(std::exchange(consumer.owed, 0));
}

bool ClientSide::on_deliver(Op op, In& in, const BlockRef& block) {
  const Delivery d = kept_records_.take_delivery(op, in, block);
  const HolderId holder = d.holder;
  if (!in.ok()) return false;
  const auto found = consumers_.find(holder);
  if (found == consumers_.end()) return true;  // released; the home node takes it back
  Consumer& consumer = found->second;
  ++consumer.came;
  consumer.permit.charge.clear();
  // Also while it leaves: what came before the cancel is its own, as in a queue of this node.
  if (consumer.buffered.empty() && consumer.takes())
    take(consumer, d);
  else if (consumer.stage == Stage::leaving && !consumer.no_ack)
    settle(consumer.uid, holder, {&d.position, 1}, Settle::unseen);
  else
    consumer.buffered.push_back(Buffered::of(d, host_.delivery_account()));
  look_for_room(consumer, holder);
  return true;
}

void ClientSide::settle(metadata::QueueUid uid, HolderId holder, std::span<const Position> positions,
                        Settle how, std::string_view headers) {
  if (!reachable_) return;
  while (!positions.empty()) {
    const auto part = positions.first(std::min(positions.size(), kPositionsTogether));
    positions = positions.subspan(part.size());
    Out out = op(headers.empty() ? Op::settle : Op::settle_with);
    out.num(uid);
    out.num(holder);
    out.u8(static_cast<std::uint8_t>(how));
    put_positions(out, part);
    if (!headers.empty()) out.text(headers);
  }
}

void ClientSide::release(metadata::QueueUid uid, HolderId holder) {
  consumers_.erase(holder);
  requests_.drop(uid, holder);
  if (!reachable_) return;
  Out out = op(Op::release);
  out.num(uid);
  out.num(holder);
}

}  // namespace warren::broker::pipe

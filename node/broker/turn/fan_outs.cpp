#include "node/broker/turn/fan_outs.h"

#include "cluster/metadata/session_queues.h"
#include "node/broker/broker.h"

namespace warren::broker {

namespace {

/// The work of a queue's Raft group, which runs outside the line. At this cost, a turn wakes fewer
/// groups than ReplicaNode serves in one.
constexpr WorkUnits kLogRoundCost = 30 * kMicrosecondOfWork;

/// This is no less than the pump that follows, so the pumps keep up with a fan-out.
WorkUnits cost_of_share(std::size_t records) {
  constexpr WorkUnits kQueueCost = 10 * kMicrosecondOfWork, kRecordCost = 100;
  return kQueueCost + static_cast<WorkUnits>(records) * kRecordCost;
}

std::uint64_t bytes_of_share(std::size_t records) {
  constexpr std::uint64_t kEntryBytes = 128;
  return kEntryBytes + records * sizeof(RecordRef);
}

/// An auto-delete queue and that of an MQTT session end when their subscribers leave.
bool is_lasting(const metadata::QueueDef& queue) {
  return queue.outlasts_clients() && !queue.auto_delete &&
         !queue.name.starts_with(metadata::kMqttQueuePrefix);
}

}  // namespace

struct FanOuts::FanOut {
  PublishBatchRef batch;
  std::uint64_t client;
  decltype(Source::count) count;
  Millis since;
  std::uint64_t block_bytes;
  std::size_t shares{0};
};

FanOuts::FanOuts(Broker& broker) : broker_(broker) {
  broker.work().serve(WorkLane::fan_outs, [this] { return serve_next_queue(); });
}

bool FanOuts::try_defer(const Source& source, const metadata::QueueDef& queue, Records records) {
  TurnBudget& budget = broker_.work().budget();
  if (source.queues <= kNarrow || (budget.has_room() && !waiting_.contains(queue.uid))) {
    complete(queue.uid);
    budget.pay(cost_of_share(records.size()));
    return false;
  }
  Share share{fan_out_of(source), {records.begin(), records.end()}, is_lasting(queue)};
  ++share.fan_out->shares;
  bytes_ += bytes_of_share(records.size());
  waiting_.emplace_hint(waiting_.end(), queue.uid, std::move(share));
  return true;
}

std::shared_ptr<FanOuts::FanOut> FanOuts::fan_out_of(const Source& source) {
  auto fan_out = newest_.lock();
  if (fan_out && fan_out->batch.get() == &source.batch) return fan_out;
  fan_out = std::make_shared<FanOut>(
      FanOut{PublishBatchRef(&source.batch), source.client == nullptr ? 0 : source.client->id(),
             source.count, broker_.steady_ms(), source.batch.block->capacity()});
  newest_ = fan_out;
  source.batch.expect();
  bytes_ += fan_out->block_bytes;
  if (source.client != nullptr) ++source.client->flow.fan_outs;
  broker_.work().wake(WorkLane::fan_outs);
  return fan_out;
}

/// The queues are served in rotation, so new batches cannot keep one of them waiting.
bool FanOuts::serve_next_queue() {
  if (waiting_.empty()) return false;
  auto next = waiting_.upper_bound(last_served_);
  if (next == waiting_.end()) next = waiting_.begin();
  last_served_ = next->first;
  if (next->second.is_queue_lasting) broker_.work().budget().pay(kLogRoundCost);
  while (serve_first_share(last_served_) && broker_.work().budget().has_room()) continue;
  return !waiting_.empty();
}

void FanOuts::complete(metadata::QueueUid uid) {
  while (serve_first_share(uid)) continue;
}

/// Returns false if nothing waits for the queue.
bool FanOuts::serve_first_share(metadata::QueueUid uid) {
  const auto first = waiting_.lower_bound(uid);
  if (first == waiting_.end() || first->first != uid) return false;
  const auto taken = waiting_.extract(first);  // A settled batch may cause further publishes.
  hand_over(uid, taken.mapped());
  release(taken.mapped());
  return true;
}

void FanOuts::hand_over(metadata::QueueUid uid, const Share& share) {
  const FanOut& fan_out = *share.fan_out;
  PublishBatch& batch = *fan_out.batch;
  const Records records(share.records.data(), share.records.size());
  broker_.work().budget().pay(cost_of_share(records.size()));
  const auto queue = broker_.queues().endpoint(uid);
  if (!queue || broker_.queue_deleter().state(uid) != QueueDeleter::State::open) {
    // A subscriber may leave at any time, but a lasting queue may have been deleted as empty.
    if (share.is_queue_lasting || broker_.catalogue().cluster().site.passive())
      batch.reject(records, uid, RefusalReason::unavailable);
    return;
  }
  if (fan_out.count != nullptr) fan_out.count(broker_, batch, queue->def(), records);
  const bool is_late = broker_.steady_ms() - fan_out.since >= OrderGuard::kLateMs &&
                       broker_.catalogue().members().size() > 1;
  OrderGuard* const guard = batch.order_guard.get();
  if (is_late && guard != nullptr && guard->protects(queue->def()) &&
      guard->judge_late(batch) != OrderGuard::Verdict::in_order)
    guard->refuse(batch, records, queue->def());
  else
    queue->publish(batch, records);
  if (Client* client = broker_.clients().find(fan_out.client))
    broker_.flow().published_to(*client, *queue);
}

void FanOuts::release(const Share& share) {
  FanOut& fan_out = *share.fan_out;
  bytes_ -= bytes_of_share(share.records.size());
  if (--fan_out.shares != 0) return;
  bytes_ -= fan_out.block_bytes;
  if (Client* client = broker_.clients().find(fan_out.client)) --client->flow.fan_outs;
  fan_out.batch->answered();
}

}  // namespace warren::broker

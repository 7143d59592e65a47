#include "node/broker/unconfirmed_publishes.h"

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"
#include "node/broker/hold.h"

namespace warren::broker {

void UnconfirmedPublishes::watch(PublishBatch& batch, std::uint64_t client) {
  batch.watcher = this;
  batch.is_unconfirmed = true;
  batch.client = client;
  counts_.unanswered += batch.count;
}

void UnconfirmedPublishes::on_waiting(PublishBatch& batch, metadata::QueueUid queue) {
  // The bookkeeping of a batch takes more memory than a small message does.
  constexpr std::uint64_t kBatchOverhead = 512, kQueueOverhead = 128;
  std::uint64_t bytes = kQueueOverhead + batch.count * sizeof(RecordRef);
  if (!std::exchange(batch.has_waited, true)) {
    bytes += kBatchOverhead + batch.block->capacity();
    counts_.waiting += batch.count;
    batch.charge.reset();  // The batch must not fill the window of the publishers to other queues.
  }
  WaitingBatch& waiting = batches_[&batch];
  waiting.queues.push_back(queue);
  waiting.bytes += bytes;
  counts_.waiting_bytes += bytes;
  if (is_full()) broker_.env().want_turn();
  AwaitedQueue& awaited = queues_[queue];
  if (awaited.batches++ != 0) return;
  awaited.name = name_of(queue);
  if (log_limiter_.admits(broker_.steady_ms()))
    broker_.log().warning(LogArea::queue,
                          "{} is unavailable; messages without confirms wait for it in the memory "
                          "of this node",
                          awaited.name);
}

void UnconfirmedPublishes::on_settled(const PublishBatch& batch) {
  counts_.unanswered -= batch.count;
  if (!batch.refusals.empty()) count_losses(batch);
  if (batch.has_waited) end_wait(batch);
}

/// The connection stays open, because even a publisher with confirms is not refused for this.
void UnconfirmedPublishes::on_queue_ended(metadata::QueueUid queue, std::size_t messages) {
  counts_.given_up += messages;
  last_reason_ = name_of(queue) + " has ended with its node";
}

void UnconfirmedPublishes::on_unknown_route(const std::string& vhost, std::uint64_t client,
                                            MessageView message) {
  ++counts_.unroutable;
  if (unrouted_.add(vhost, client, message)) return;
  ++counts_.given_up;
  last_reason_ = "this node has no majority, and no room for more messages that match no queue";
  to_close_.try_emplace(client, last_reason_);
  broker_.env().want_turn();
}

/// Only the first message can be counted. The others may not even have left the client's host.
void UnconfirmedPublishes::on_publisher_left(metadata::QueueUid queue) {
  if (!would_wait(queue)) return;
  ++counts_.lost_publishers;
  ++counts_.given_up;
  last_reason_ = "its publisher disconnected while it was blocked for " + name_of(queue) +
                 "; the unread messages of that publisher are lost too";
}

UnconfirmedPublishes::Counts UnconfirmedPublishes::counts() const {
  Counts all = counts_;
  all.unanswered += unrouted_.count();
  all.waiting += unrouted_.count();
  all.waiting_bytes += unrouted_.bytes();
  return all;
}

/// A full queue refuses messages by design, and so does a queue that is being deleted. The latter
/// counts only if an outage has kept the messages from the queue.
void UnconfirmedPublishes::count_losses(const PublishBatch& batch) {
  std::vector<std::uint32_t> lost;
  metadata::QueueUid queue = 0;
  for (const Refusal& refusal : batch.refusals) {
    const bool has_waited_in_vain = refusal.reason == RefusalReason::unavailable &&
                                    batch.has_waited && queues_.contains(refusal.queue);
    if (refusal.reason != RefusalReason::outage && !has_waited_in_vain) continue;
    lost.push_back(refusal.record);
    queue = refusal.queue;
  }
  if (lost.empty()) return;
  std::ranges::sort(lost);
  lost.erase(std::unique(lost.begin(), lost.end()), lost.end());
  counts_.given_up += lost.size();
  const bool is_deleted = broker_.catalogue().find_queue(queue) == nullptr;
  last_reason_ = name_of(queue) + (is_deleted ? " was deleted while it was unavailable"
                                              : " cannot store messages at the moment");
  to_close_.try_emplace(batch.client, last_reason_);
  broker_.env().want_turn();
}

void UnconfirmedPublishes::end_wait(const PublishBatch& batch) {
  const auto entry = batches_.extract(&batch);
  counts_.waiting -= batch.count;
  counts_.waiting_bytes -= entry.mapped().bytes;
  for (const metadata::QueueUid queue : entry.mapped().queues)
    if (--queues_.at(queue).batches == 0) queues_.erase(queue);
}

std::string UnconfirmedPublishes::name_of(metadata::QueueUid queue) const {
  if (const auto* def = broker_.catalogue().find_queue(queue)) return held_queue_name(*def);
  const auto awaited = queues_.find(queue);
  return awaited == queues_.end() ? "a queue" : awaited->second.name;
}

bool UnconfirmedPublishes::is_full() const {
  return counts_.waiting_bytes > broker_.queues().share_bytes();
}

/// A queue without a leader counts as reachable again whenever it has a new chance of an election.
/// Its publishers get no further room for that.
bool UnconfirmedPublishes::would_wait(metadata::QueueUid queue) const {
  if (queues_.contains(queue) && broker_.queues().leaderless().contains(queue)) return true;
  const auto endpoint = broker_.queues().endpoint(queue);
  return endpoint && !endpoint->takes_publishes();
}

void UnconfirmedPublishes::go_on() {
  unrouted_.go_on();
  constexpr int kAtOnce = 16;
  for (int n = 0; n < kAtOnce && !to_close_.empty(); ++n) {
    const auto entry = to_close_.extract(to_close_.begin());
    if (Client* client = broker_.clients().find(entry.key()); client != nullptr && !client->over())
      client->close(CloseReason::node_unavailable,
                    "published messages were dropped: " + entry.mapped());
  }
  if (!to_close_.empty()) broker_.env().want_turn();
}

void UnconfirmedPublishes::log_losses() {
  constexpr Millis kPauseMs = 5'000;
  const std::uint64_t given_up = counts_.given_up - logged_.given_up;
  if (given_up == 0 || broker_.steady_ms() < logged_.next_at) return;
  logged_ = {counts_.given_up, broker_.steady_ms() + kPauseMs};
  broker_.log().warning(LogArea::queue,
                        "{} messages without confirms were dropped, the last one because {}",
                        given_up, last_reason_);
}

}  // namespace warren::broker

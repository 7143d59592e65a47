#include "node/queues/dead_letters.h"

#include <algorithm>
#include <utility>

#include "node/queues/queues.h"

namespace warren::broker {
namespace {

constexpr Millis kTellAgain = 60'000;

/// Waits for one queue that a dead letter went to.
class DeadLetterReceipt final : public Publisher {
 public:
  explicit DeadLetterReceipt(std::function<void(bool accepted)> done) : done_(std::move(done)) {}
  void on_settled(PublishBatch& batch) override { done_(batch.rejected.empty()); }

 private:
  std::function<void(bool)> done_;
};

}  // namespace

PublishBatchRef DeadLetters::publish(const QueueEndpoint& source, const BlockRef& block,
                                     QueueEndpoint& target,
                                     std::function<void(bool accepted)> done) {
  const std::size_t movable = is_movable(source.def()) ? 1 : 0;
  ++under_way_;
  of_movable_ += movable;
  PublishBatchRef batch(new PublishBatch(
      std::make_shared<DeadLetterReceipt>([this, movable, done = std::move(done)](bool accepted) {
        --under_way_;
        of_movable_ -= movable;
        done(accepted);
      })));
  batch->block = block;
  batch->count = 1;
  batch->expect();
  const RecordRef record{0, 0};
  target.publish(*batch, {&record, 1});
  batch->answered();
  return batch;
}

void DeadLetters::send(QueueEndpoint& queue, const Delivery& message, DeathReason reason) {
  const Departure way = owner_.depart(queue, message, reason, true);
  for (const auto& target : way.targets)
    publish(queue, way.block, *target, [this, source = queue.def().uid](bool accepted) {
      if (!accepted) tell_dropped(source);
    });
}

/// Each queue gets it once: who accepted an attempt is left out of the next.
void DeadLetters::send_kept(QueueEndpoint& queue, const Delivery& message, DeathReason reason) {
  const Key key{queue.def().uid, message.position};
  Departure way = owner_.depart(queue, message, reason, false);
  Kept& kept = kept_[key];
  const std::uint64_t attempt = kept.attempt = ++attempts_;
  kept.pending = 1;
  kept.failed = way.targets.empty() && kept.accepted.empty() &&
                !queue.def().delays;  // DLY-4: those are dropped
  if (kept.failed) tell_kept(queue.def(), "they are routed to no queue");
  std::erase_if(way.targets,
                [&](const auto& target) { return kept.accepted.contains(target->def().uid); });
  kept.pending += way.targets.size();
  kept.sent.clear();
  for (const auto& target : way.targets)
    kept.sent.push_back(publish(queue, way.block, *target,
                                [this, key, attempt, uid = target->def().uid](bool accepted) {
                                  settled(key, attempt, uid, accepted);
                                }));
  settled(key, attempt, 0, true);
}

void DeadLetters::settled(const Key& key, std::uint64_t attempt, metadata::QueueUid target,
                          bool accepted) {
  const auto found = kept_.find(key);
  // The queue was deleted, or led by another member since.
  if (found == kept_.end() || found->second.attempt != attempt) return;
  Kept& kept = found->second;
  if (target != 0 && accepted) kept.accepted.insert(target);
  kept.failed |= !accepted;
  if (--kept.pending != 0) return;
  kept.sent.clear();
  answers_.push_back({key, !kept.failed});
  owner_.want_turn();
}

void DeadLetters::answer() {
  for (const Answer& answer : std::exchange(answers_, {})) {
    const auto queue = queues_.queue(answer.key.first);
    if (answer.accepted || !queue) kept_.erase(answer.key);
    if (!queue) continue;
    if (!answer.accepted) tell_kept(queue->def(), "not all target queues accept them");
    queue->on_dead_letter(answer.key.second, answer.accepted);
  }
}

/// The next leader sends them again. Much later their queues would not know them as repeats.
void DeadLetters::forget(metadata::QueueUid queue) {
  const auto first = kept_.lower_bound({queue, 0}), end = kept_.lower_bound({queue + 1, 0});
  for (auto at = first; at != end; ++at)
    for (const PublishBatchRef& batch : at->second.sent) batch->withdrawn = true;
  kept_.erase(first, end);
  told_.erase(queue);
}

/// Once a minute per queue.
bool DeadLetters::may_tell(metadata::QueueUid queue) {
  Millis& told = told_[queue];
  if (told != 0 && clock_.steady_ms() - told < kTellAgain) return false;
  told = std::max<Millis>(clock_.steady_ms(), 1);
  return true;
}

void DeadLetters::tell_dropped(metadata::QueueUid queue) {
  const auto source = queues_.served(queue);
  if (!source || !may_tell(queue)) return;
  log_.warning(LogArea::queue,
               "dead letters of queue '{}' in vhost '{}' are dropped: a queue that they go to is "
               "full, is down, or takes no messages of their size",
               source->def().name, source->def().vhost);
}

void DeadLetters::tell_kept(const metadata::QueueDef& def, std::string_view why) {
  if (!may_tell(def.uid)) return;
  log_.warning(LogArea::queue, "{} '{}' in vhost '{}' are kept and published again later: {}",
               def.delays ? "delayed messages of exchange" : "dead letters of queue", def.name,
               def.vhost, why);
}

}  // namespace warren::broker

#include "node/queues/dead_letters.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/queues/queue/queue.h"
#include "node/queues/queues.h"

namespace warren::broker {
namespace {

constexpr Millis kTellAgain = 60'000;

bool outlives_its_node(const metadata::QueueDef& def) {
  return def.moves() || (def.durable && !def.exclusive);
}

/// Waits for the answer of one target queue to a dead letter.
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
  for (const auto target : way.held) owner_.fed_held_queue(queue.def().uid, target);
  send_to_all(queue, way);
}

void DeadLetters::send_to_all(const QueueEndpoint& queue, const Departure& way) {
  for (const auto& target : way.targets)
    publish(queue, way.block, *target, [this, source = queue.def().uid](bool accepted) {
      if (!accepted) tell_dropped(source);
    });
}

bool DeadLetters::send_awaited(QueueEndpoint& queue, const Delivery& message, DeathReason reason) {
  const Key key{queue.def().uid, message.position};
  Departure way = owner_.depart(queue, message, reason, true);
  leave_out_reached(key, way);
  // A target need not be awaited if both queues are in this node's journal, which writes the
  // removal and the dead letter in one batch.
  const auto awaited = [&](const auto& target) {
    return outlives_its_node(target->def()) &&
           !(queues_.is_home(queue.def()) && queues_.is_home(target->def()));
  };
  if (way.held.empty() && std::ranges::none_of(way.targets, awaited)) {
    forget_reached(key);
    send_to_all(queue, way);
    return false;
  }
  Kept kept;
  kept.once = true;
  attempt(queue, message.position, way, std::move(kept));
  return true;
}

void DeadLetters::send_kept(QueueEndpoint& queue, const Delivery& message, DeathReason reason) {
  Departure way = owner_.depart(queue, message, reason, false);
  const bool reached_some = leave_out_reached({queue.def().uid, message.position}, way);
  Kept kept;
  // An unroutable delayed message is dropped.
  kept.failed = way.targets.empty() && !reached_some && !queue.def().delays;
  if (kept.failed) tell_kept(queue.def(), "they are routed to no queue");
  attempt(queue, message.position, way, std::move(kept));
}

void DeadLetters::attempt(const QueueEndpoint& queue, Position position, const Departure& way,
                          Kept kept) {
  const Key key{queue.def().uid, position};
  const std::uint64_t number = kept.attempt = ++attempts_;
  auto targets = way.targets;
  std::erase_if(targets, [&](const auto& target) {
    if (!std::ranges::binary_search(way.held, target->def().uid)) return false;
    kept.failed = true;
    if (held_.emplace(key.first, target->def().uid).second)
      tell_kept(queue.def(), "the publishers of queue '" + target->def().name + "' are held back");
    return true;
  });
  kept.pending = 1 + targets.size();
  Kept& stored = kept_[key] = std::move(kept);
  for (const auto& target : targets)
    stored.sent.push_back(publish(queue, way.block, *target,
                                  [this, key, number, uid = target->def().uid](bool accepted) {
                                    settled(key, number, uid, accepted);
                                  }));
  settled(key, number, 0, true);
}

/// The rules follow those for a publish with a confirm, because the source forgets the message.
bool DeadLetters::awaits_metadata(const metadata::QueueDef& source, const std::string* exchange) {
  const metadata::Freshness freshness = cluster_.freshness();
  // An exclusive queue may end at any moment, and would take its waiting dead letters along.
  if (freshness.is_current || source.exclusive) return false;
  if (!outlives_its_node(source) && (source.auto_delete || !freshness.is_worth_waiting))
    return false;
  if (exchange == nullptr ? !freshness.knows_newer : exchange->empty() && cluster_.lacks_majority())
    return false;
  if (awaiting_metadata_.empty()) awaited_in_ = {freshness, cluster_.lacks_majority()};
  if (awaiting_metadata_.insert(source.uid).second && !freshness.is_worth_waiting)
    tell_kept(source, "this node may lack the latest bindings");
  return true;
}

void DeadLetters::follow_freshness() {
  if (!awaiting_metadata_.empty() &&
      awaited_in_ != std::pair(cluster_.freshness(), cluster_.lacks_majority()))
    waiting_.merge(std::exchange(awaiting_metadata_, {}));
}

bool DeadLetters::is_down(metadata::QueueUid target) const {
  const auto queue = queues_.endpoint(target);
  return queue && outlives_its_node(queue->def()) && !queue->reachable();
}

bool DeadLetters::leave_out_reached(const Key& key, Departure& way) const {
  bool any = false;
  for (auto at = reached_.lower_bound({key.first, 0});
       at != reached_.end() && at->first.first == key.first; ++at) {
    if (!at->second.contains(key.second)) continue;
    any = true;
    std::erase_if(way.targets,
                  [&](const auto& target) { return target->def().uid == at->first.second; });
  }
  return any;
}

void DeadLetters::forget_reached(const Key& key) {
  for (auto at = reached_.lower_bound({key.first, 0});
       at != reached_.end() && at->first.first == key.first;) {
    at->second.erase(key.second, key.second + 1);
    at = at->second.empty() ? reached_.erase(at) : std::next(at);
  }
}

void DeadLetters::settled(const Key& key, std::uint64_t attempt, metadata::QueueUid target,
                          bool accepted) {
  const auto found = kept_.find(key);
  // The queue has since been deleted or led by another member.
  if (found == kept_.end() || found->second.attempt != attempt) return;
  Kept& kept = found->second;
  const bool dropped = !accepted && kept.once && !is_down(target);
  if (dropped) tell_dropped(key.first);
  if (!accepted && !dropped)
    kept.failed = true;
  else if (target != 0)
    kept.done.push_back(target);
  if (--kept.pending != 0) return;
  if (kept.failed) {
    for (const auto uid : kept.done) reached_[{key.first, uid}].insert(key.second, key.second + 1);
  } else {
    forget_reached(key);
  }
  answers_.push_back({key, !kept.failed});
  kept_.erase(found);
  owner_.want_turn();
}

void DeadLetters::answer() {
  for (const Answer& answer : std::exchange(answers_, {})) {
    const auto queue = queues_.queue(answer.key.first);
    if (!queue) continue;
    if (!answer.accepted) tell_kept(queue->def(), "not all target queues accept them");
    queue->on_dead_letter(answer.key.second, answer.accepted);
  }
  if (released_.empty()) return;
  for (const auto source : std::exchange(released_, {}))
    if (const auto queue = queues_.served(source)) queue->retry_dead_letters();
}

void DeadLetters::retry_held(const std::function<bool(metadata::QueueUid)>& is_held) {
  std::erase_if(held_, [&](const auto& pair) {
    if (is_held(pair.second)) return false;
    released_.insert(pair.first);
    return true;
  });
  if (!released_.empty()) owner_.want_turn();
}

/// Forgets the queue's dead letters in flight. The next leader sends them again, and a much later
/// copy from this node would no longer be recognised as a duplicate. With the default strategy, the
/// dead letters of a deleted queue are still delivered.
void DeadLetters::forget(metadata::QueueUid queue, Why why) {
  const auto first = kept_.lower_bound({queue, 0}), end = kept_.lower_bound({queue + 1, 0});
  for (auto at = first; at != end; ++at) {
    if (why == Why::deleted && at->second.once) continue;
    for (const PublishBatchRef& batch : at->second.sent) batch->withdrawn = true;
  }
  kept_.erase(first, end);
  reached_.erase(reached_.lower_bound({queue, 0}), reached_.lower_bound({queue + 1, 0}));
  told_.erase(queue);
}

/// Limits logging to once a minute for each queue.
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
               "full, is transient and down, or takes no messages of their size",
               source->def().name, source->def().vhost);
}

void DeadLetters::tell_kept(const metadata::QueueDef& def, std::string_view why) {
  if (!may_tell(def.uid)) return;
  log_.warning(LogArea::queue, "{} '{}' in vhost '{}' are kept and published again later: {}",
               def.delays ? "delayed messages of exchange" : "dead letters of queue", def.name,
               def.vhost, why);
}

}  // namespace warren::broker

#include "node/broker/deletion/awaited_ends.h"

#include <utility>

#include "base/bound.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"

namespace warren::broker {
namespace {

/// The queue's own wait ends when its dead letters stop moving, so this limit only guards against a
/// defect.
constexpr Debts::Kind kEndsOfUnusedQueues{"deletions of auto-delete queues", 600'000};
constexpr Bound<std::size_t> kEndsAskedAtOnce{"awaited ends", 128, 1};
constexpr WorkUnits kEndQuestionCost = 2 * kMicrosecondOfWork;

}  // namespace

bool AwaitedEnds::is_worth_awaiting(Broker& broker, metadata::QueueUid uid) {
  const metadata::QueueDef* const def = broker.catalogue().find_queue(uid);
  if (def == nullptr || (!def->auto_delete && !metadata::is_remainder(*def))) return false;
  if (broker.queues().served(uid)) {
    const QueueDeleter& deleter = broker.queue_deleter();
    return deleter.state(uid) == QueueDeleter::State::closed || deleter.judges(uid);
  }
  const std::uint64_t leader = def->moves() ? broker.queues().leader_of(uid) : def->home;
  const auto queue = broker.queues().endpoint(uid);
  return leader != 0 && leader != broker.options().self && queue && queue->reachable() &&
         !broker.env().suspects(leader);
}

AwaitedEnds::AwaitedEnds(Broker& broker, Debts::Done on_over)
    : broker_(broker), on_over_(std::move(on_over)) {
  debts_.add(kEndsOfUnusedQueues, [this] { return size(); });
}

void AwaitedEnds::add(metadata::QueueUid uid) {
  unasked_.insert(uid);
  review_soon();
  if (debts_.is_waiting()) return;
  debts_.wait(broker_.steady_ms(), 0, [this](const Debts::List& given_up) {
    on_over_(given_up);
    for (const auto& done : std::exchange(waiters_, {})) done();
  });
}

void AwaitedEnds::abandon() {
  unasked_.clear();
  asked_.clear();
  review_soon();
}

void AwaitedEnds::review_soon() {
  if (std::exchange(has_task_, true)) return;
  broker_.work().add([weak = weak_from_this()] {
    if (const auto self = weak.lock()) {
      self->has_task_ = false;
      self->review();
    }
    return false;
  });
}

/// Asks for the next queues, and ends the wait if it is over.
void AwaitedEnds::review() {
  // The question to a node that hangs stays open for a minute.
  std::erase_if(asked_, [this](auto uid) { return !is_worth_awaiting(broker_, uid); });
  // A queue that is asked for again needs a new question, which follows the later departure.
  auto next = unasked_.begin();
  for (std::size_t room = kEndsAskedAtOnce - asked_.size(); room > 0 && next != unasked_.end();) {
    const auto one = next++;
    if (asked_.contains(*one)) continue;
    --room;
    ask(unasked_.extract(one).value());
  }
  debts_.review(broker_.steady_ms());
}

void AwaitedEnds::ask(metadata::QueueUid uid) {
  broker_.work().budget().pay(kEndQuestionCost);
  if (!is_worth_awaiting(broker_, uid)) return unasked_.empty() ? void() : review_soon();
  asked_.insert(uid);
  await_one(broker_, uid, [weak = weak_from_this(), uid] {
    if (const auto self = weak.lock(); self && self->asked_.erase(uid) != 0) self->review_soon();
  });
}

/// The leader answers a question for the depth when it has decided about the queue. The question
/// follows the release of the consumer through the same pipe.
void AwaitedEnds::await_one(Broker& broker, metadata::QueueUid uid, std::function<void()> done) {
  if (broker.queues().served(uid))
    return broker.queue_deleter().when_gone(uid, [&broker, uid, done = std::move(done)] {
      const metadata::QueueDef* const def = broker.catalogue().find_queue(uid);
      const bool has_moved =
          def != nullptr && metadata::is_remainder(*def) && !broker.queues().served(uid);
      has_moved ? await_one(broker, uid, done) : done();
    });
  const auto queue = broker.queues().endpoint(uid);
  if (!queue || !queue->reachable()) return done();
  queue->ask_depth([&broker, uid, done = std::move(done)](const Asked<QueueDepth>& depth) {
    if (depth.error == QueueError::none && broker.queues().served(uid))
      return await_one(broker, uid, done);
    // This node may not have applied the deletion yet.
    const metadata::QueueDef* const def = broker.catalogue().find_queue(uid);
    if (depth.error != QueueError::gone || def == nullptr || def->own) return done();
    broker.env().catch_up([done](bool) { done(); });
  });
}

}  // namespace warren::broker

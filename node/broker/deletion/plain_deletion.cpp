#include "node/broker/deletion/plain_deletion.h"

#include <string>
#include <utility>

#include "base/feature_list.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"
#include "node/broker/obeyed_settings.h"
#include "node/queues/atomic_commit.h"

namespace warren::broker {
namespace {

/// Each step passes a copy to the next one.
struct PlainDeletion {
  Broker& broker;
  std::shared_ptr<QueueEndpoint> queue;
  DeleteIf condition;
  QueueDeleter::Done done;
  std::string name{queue->def().name};
  int leaders_left{3};  ///< the further leaders whose dead letters are awaited

  void start() const {
    queue->ask_depth([self = *this](const Asked<QueueDepth>& depth) { self.on_depth(depth); });
  }

  QueueError refusal(const Asked<QueueDepth>& depth) const {
    if (condition.requester.has_gone()) return QueueError::expired;
    if (!condition.any()) {
      // The queue's node has decided to delete it, but may lack the majority that this node has.
      if (depth.error == QueueError::gone && is_listed()) return QueueError::none;
      // A queue that may never have a leader again must not stay for ever.
      if (depth.error == QueueError::home_down &&
          (queue->def().moves() || broker.queues().faults().is_out_of_service(queue->def().uid)))
        return QueueError::none;
    }
    return depth.error != QueueError::none ? depth.error : check_condition(condition, depth.value);
  }

  bool is_listed() const { return broker.catalogue().find_queue(queue->def().uid) != nullptr; }

  /// The answer proves that the queue has got the earlier rejections of this node's clients.
  void on_depth(const Asked<QueueDepth>& depth) const {
    const std::uint64_t messages = depth.value.ready;
    if (const QueueError refused = refusal(depth); refused != QueueError::none)
      return done({refused, {}, messages});
    const metadata::QueueDef& def = queue->def();
    if (def.outlasts_clients() && !metadata::is_remainder(def) &&
        broker.queues().faults().is_out_of_service(def.uid))
      return broker.apply(
          Vacancies::record(broker, def),
          [self = *this](const Result<void>& recorded) {
            if (!recorded) return self.done({QueueError::none, recorded, 0});
            if (self.condition.requester.has_gone()) return self.done({QueueError::expired, {}, 0});
            self.propose(0, false);
          },
          condition.requester);
    if (depth.error == QueueError::home_down ||
        (!AtomicCommit::takes_part(def) && !may_await_letters(broker, def.uid)))
      return propose(messages, false);
    await_letters(broker, def, true, [self = *this, messages](Asked<bool> remains) mutable {
      if (self.condition.requester.has_gone()) return self.done({QueueError::expired, {}, 0});
      if (remains.error != QueueError::home_down || !self.is_listed() || self.leaders_left-- == 0)
        return self.propose(messages, remains.value);
      self.start();
    });
  }

  void propose(std::uint64_t messages, bool leaves_remainder) const {
    const metadata::QueueDef& def = queue->def();
    // Another deletion has come first. This one must not discard the remainder of that one.
    if (def.name != name) return done({});
    const auto answer = [done = done, messages](const Result<void>& result) {
      const bool was_gone = !result && result.error().code == Errc::not_found;
      done({QueueError::none, was_gone ? Result<void>{} : result, messages});
    };
    broker.apply(broker.queue_deleter().debts().deletion_of(def, leaves_remainder), answer,
                 condition.requester);
  }
};

}  // namespace

bool may_await_letters(Broker& broker, metadata::QueueUid uid) {
  const metadata::QueueDef* const def = broker.catalogue().find_queue(uid);
  if (def == nullptr) return false;
  // Only the leader knows whether it has commits that their targets still lack.
  if (AtomicCommit::takes_part(*def) &&
      (!broker.queues().served(uid) || broker.queue_deleter().debts().owes_letters(uid)))
    return true;
  return obeyed_settings(broker, *def, broker.policies_for(*def)).dead_letter_exchange.has_value();
}

void await_letters(Broker& broker, const metadata::QueueDef& def, bool precedes_deletion,
                   std::function<void(Asked<bool>)> done) {
  const pipe::MemberId home = def.moves() ? broker.queues().leader_of(def.uid) : def.home;
  if (home != 0 && home != broker.options().self) {
    const bool may_remain =
        precedes_deletion && broker.catalogue().has_flag(Feature::lasting_transfers);
    return broker.pipes().remote(def, home)->await_letters(
        may_remain ? pipe::Question::deletion : pipe::Question::letters_sent, std::move(done));
  }
  QueueDebts& debts = broker.queue_deleter().debts();
  debts.wait(def.uid,
             [&debts, uid = def.uid, precedes_deletion, done = std::move(done)](bool is_served) {
               if (!is_served) return done({false, QueueError::home_down});
               done({precedes_deletion && debts.expect_deletion(uid)});
             });
}

void propose_deletion(Broker& broker, const std::shared_ptr<QueueEndpoint>& queue,
                      const DeleteIf& condition, QueueDeleter::Done done) {
  PlainDeletion{broker, queue, condition, std::move(done)}.start();
}

}  // namespace warren::broker

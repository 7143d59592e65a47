#include "node/broker/deletion/plain_deletion.h"

#include <string>
#include <utility>

#include "base/plumbing/probe.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"
#include "node/broker/deletion/awaited_ends.h"
#include "node/broker/obeyed_settings.h"
#include "node/queues/atomic_commit.h"
#include "node/queues/serving_member.h"

namespace warren::broker {
namespace {

bool is_other_member(const Broker& broker, pipe::MemberId member) {
  return member != 0 && member != broker.options().self;
}

/// Has the node that serves the queue wait for its debts. Returns false if the queue has moved.
void await_debts(Broker& broker, const metadata::QueueDef& def, QueueDebts::Done done) {
  const pipe::MemberId home = serving_member(broker.queues(), def);
  if (!is_other_member(broker, home))
    return broker.queue_deleter().debts().wait(def.uid, std::move(done));
  broker.pipes().remote(def, home)->await_letters([done = std::move(done)](Asked<bool> answer) {
    done(answer.error != QueueError::home_down);
  });
}

/// Returns false if this node has no session with the node that serves the queue.
bool ask_server_to_delete(Broker& broker, const metadata::QueueDef& def, const DeleteIf& condition,
                          const QueueDeleter::Done& done) {
  const pipe::MemberId home = serving_member(broker.queues(), def);
  if (is_other_member(broker, home))
    return broker.pipes().end_queue(home, def.uid, condition, done);
  broker.queue_deleter().end_if(def.uid, condition, done);
  return true;
}

/// Each step passes a copy to the next one.
struct PlainDeletion {
  Broker& broker;
  std::shared_ptr<QueueEndpoint> queue;
  DeleteIf condition;
  QueueDeleter::Done done;
  std::string name{queue->def().name};
  int restarts_left{3};  ///< how often the deletion may start again

  /// A node-local queue ends at once.
  bool needs_notice() const { return has_lasting_transfers(broker) && !queue->def().own; }

  void start() const {
    if (needs_notice()) broker.queue_deleter().notices().announce_count(queue->def());
    queue->ask_depth([self = *this](const Asked<QueueDepth>& depth) {
      if (depth.error == QueueError::none || self.refusal(depth) != QueueError::none)
        return self.on_depth(depth, depth.value.ready);
      self.broker.env().estimate_queue(self.queue->def().uid,
                                       [self, depth](const QueueEstimate& estimate) {
                                         self.on_depth(depth, estimate.messages);
                                       });
    });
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
  void on_depth(const Asked<QueueDepth>& depth, Figure messages) const {
    if (const QueueError refused = refusal(depth); refused != QueueError::none)
      return done({refused, {}, messages});
    const metadata::QueueDef& def = queue->def();
    // The question may have waited for a leader.
    if (depth.error == QueueError::none && needs_notice() && restarts_left != 0 && is_listed() &&
        !broker.queue_deleter().notices().is_count_recent(def.uid))
      return PlainDeletion{broker, queue, condition, done, name, restarts_left - 1}.start();
    if (has_lasting_transfers(broker) && def.outlasts_clients() && !metadata::is_remainder(def) &&
        broker.queues().faults().is_out_of_service(def.uid))
      return broker.apply(
          Vacancies::record(broker, def),
          [self = *this, messages](const Result<void>& recorded) {
            if (!recorded) return self.done({QueueError::none, recorded, 0});
            self.propose(messages, false);
          },
          condition.requester);
    if (has_lasting_transfers(broker)) {
      const QueueDebts& debts = broker.queue_deleter().debts();
      const bool asks_leader = depth.error == QueueError::none && !condition.any() &&
                               AtomicCommit::takes_part(def) && debts.may_remain(def) &&
                               !broker.env().lacks_majority();
      const auto answered = [self = *this, messages](const QueueDeletion& end) {
        self.on_leaders_answer(end, messages);
      };
      if (asks_leader && ask_server_to_delete(broker, def, condition, answered)) return;
      return propose(messages, debts.must_remain(def, false));
    }
    if (depth.error == QueueError::home_down || !may_await_letters(broker, def.uid))
      return propose(messages, false);
    await_debts(broker, def, [self = *this, messages](bool is_served) mutable {
      const bool asks_again = !is_served && self.is_listed() && self.restarts_left-- != 0;
      asks_again ? self.start() : self.propose(messages, false);
    });
  }

  /// The leader may have failed, or may lack the majority that this node has.
  void on_leaders_answer(const QueueDeletion& end, Figure messages) const {
    const bool is_decided =
        end.refused == QueueError::none && (end.result || broker.env().lacks_majority());
    if (is_decided || end.refused == QueueError::expired) return done(end);
    propose(messages, broker.queue_deleter().debts().may_remain(queue->def()));
  }

  void propose(Figure messages, bool leaves_remainder) const {
    if (condition.requester.has_gone()) return done({QueueError::expired, {}, 0});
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

void delete_with_debts(Broker& broker, const std::shared_ptr<QueueEndpoint>& queue,
                       const DeleteIf& condition, DeletionWithDebts::Done done) {
  const metadata::QueueDef& def = queue->def();
  // The successor of a queue that is out of service gets the messages that wait for it.
  if (!has_lasting_transfers(broker) || metadata::is_remainder(def) ||
      broker.queues().faults().is_out_of_service(def.uid))
    return begin_deletion(broker, queue, condition,
                          [done = std::move(done)](const QueueDeletion& end) { done({end}); });
  const auto go_on = [&broker, queue, condition, done = std::move(done)](DebtCount debts) {
    const std::uint64_t owed = debts.count;
    // Another deletion may have come first.
    if (metadata::is_remainder(queue->def())) return done({{QueueError::gone, {}, 0}});
    if (owed != 0) WARREN_PROBE("a deletion counts owed messages");
    if (condition.empty && owed != 0) return done({{QueueError::not_empty, {}, owed}});
    if (condition.empty && !debts.is_complete)
      return done(
          {{QueueError::none,
            make_error(Errc::unavailable,
                       "the queue may not be empty, because a node or a queue that may keep "
                       "messages for it does not answer; nothing was changed"),
            0}});
    begin_deletion(broker, queue, condition,
                   [&broker, uid = queue->def().uid, debts, done](const QueueDeletion& own) {
                     DeletionWithDebts end{own, own.messages == 0 && debts.count == 0};
                     end.messages +=
                         debts.is_complete ? debts.count : Figure::estimate(debts.count);
                     const metadata::QueueDef* const left = broker.catalogue().find_queue(uid);
                     if (end.refused != QueueError::none || !end.result || left == nullptr ||
                         !metadata::is_remainder(*left))
                       return done(end);
                     AwaitedEnds::await_one(broker, uid, [done, end] { done(end); });
                   });
  };
  DebtInquiries& inquiries = broker.queue_deleter().inquiries();
  const metadata::DeleteQueue deletion{def.vhost, def.name, def.uid};
  condition.empty ? inquiries.ask_all_sources(deletion, go_on) : inquiries.ask(deletion, go_on);
}

void begin_deletion(Broker& broker, const std::shared_ptr<QueueEndpoint>& queue,
                    const DeleteIf& condition, QueueDeleter::Done done) {
  const metadata::QueueDef& def = queue->def();
  // No other node can delete a node-local queue.
  if (condition.any() || (def.own && metadata::is_remainder(def))) {
    const pipe::MemberId home = serving_member(broker.queues(), def);
    if (!is_other_member(broker, home))
      return broker.queue_deleter().end_if(def.uid, condition, std::move(done));
    const auto answered = [&broker, queue, condition, done](const QueueDeletion& end) {
      if (end.refused != QueueError::home_down || !queue->def().moves()) return done(end);
      // It waits for the next leader.
      broker.queue_deleter().end_if(queue->def().uid, condition, done);
    };
    if (broker.pipes().end_queue(home, def.uid, condition, answered)) return;
  }
  PlainDeletion{broker, queue, condition, std::move(done)}.start();
}

}  // namespace warren::broker

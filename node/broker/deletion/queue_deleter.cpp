#include "node/broker/deletion/queue_deleter.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/audit.h"
#include "base/bound.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"
#include "node/broker/definitions/last_backup.h"
#include "node/broker/deletion/plain_deletion.h"
#include "node/broker/obeyed_settings.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {

namespace {

constexpr Millis kAgainMs = 1'000;
constexpr Millis kWaitMs = 1'000;  // the longest wait without a majority
constexpr int kEndSyncs = 6;       // two changes of the metadata
constexpr Bound<std::size_t> kQueuesPerDeletion{"queues of a deletion", 256, 1};
constexpr WorkUnits kQueueEndCost = 10 * kMicrosecondOfWork;

/// A node that was frozen or cut off serves a queue until it hears of the next leader.
bool may_be_deposed(Broker& broker, metadata::QueueUid uid) {
  const auto queue = broker.queues().queue(uid);
  return queue && queue->def().moves() && !ServedContents::is_current(*queue);
}

/// Only durable queues get a line, because clients create and drop the others all day.
std::vector<AuditLine> lines_of_unused(Broker& broker,
                                       const std::vector<metadata::QueueUid>& uids) {
  std::vector<AuditLine> lines;
  for (const auto uid : uids) {
    const auto queue = broker.queues().served(uid);
    const metadata::QueueDef& def = queue->def();
    if (!def.durable || def.exclusive || metadata::is_remainder(def)) continue;
    // A former leader has sealed it for a client, whose node writes the line.
    if (!def.auto_delete && !obeyed_settings(broker, def, broker.policies_for(def)).expires_ms)
      continue;
    lines.emplace_back("delete_queue")
        .add("vhost", def.vhost)
        .add("name", def.name)
        .add("reason", def.auto_delete ? "auto-delete" : "expired")
        .add_number("messages", static_cast<std::int64_t>(queue->depth().ready));
  }
  return lines;
}

auto ignoring_result(std::function<void()> done) {
  return [done = std::move(done)](const Result<void>&) {
    if (done) done();
  };
}

}  // namespace

QueueError check_condition(const DeleteIf& condition, const QueueDepth& depth) {
  if (condition.unused && depth.consumers > 0) return QueueError::in_use;
  return condition.empty && depth.ready > 0 ? QueueError::not_empty : QueueError::none;
}

/// A node that stops waits for the messages of a remainder from its proposal on.
QueueDeleter::QueueDeleter(Broker& broker)
    : broker_(broker),
      debts_(broker),
      proposer_(broker, {[this](metadata::QueueUid uid) { return ending_.contains(uid); },
                         [this](metadata::QueueUid uid) { wind_up(uid); }}) {}

// ---- deleting ----------------------------------------------------------------

void QueueDeleter::end(metadata::QueueUid uid) {
  if (serves_remainder(broker_, uid)) return;
  ending_.try_emplace(uid, State::closed);
  propose({uid}, ignoring_result({}));
}

void QueueDeleter::end_exclusive(std::uint64_t connection, std::set<metadata::QueueUid> uids,
                                 std::function<void()> done) {
  if (uids.size() <= kQueuesPerDeletion)
    return end_after_letters({uids.begin(), uids.end()}, ignoring_result(std::move(done)));
  connections_[connection] = {std::move(uids), std::move(done)};
  end_portion_soon(connection);
}

void QueueDeleter::end_portion_soon(std::uint64_t connection) {
  broker_.work().add([this, connection] {
    end_portion(connection);
    return false;
  });
}

/// The highest uids go first. They belong to node-local queues, which need no majority.
void QueueDeleter::end_portion(std::uint64_t connection) {
  std::set<metadata::QueueUid>& rest = connections_.at(connection).uids;
  std::vector<metadata::QueueUid> uids;
  for (std::size_t n = 0; n < kQueuesPerDeletion && !rest.empty(); ++n) {
    const metadata::QueueUid uid = rest.extract(std::prev(rest.end())).value();
    if (broker_.catalogue().find_queue(uid) != nullptr && !serves_remainder(broker_, uid))
      uids.push_back(uid);
  }
  if (rest.empty())
    return end_after_letters(
        std::move(uids),
        ignoring_result(std::move(connections_.extract(connection).mapped().done)));
  if (uids.empty()) return end_portion_soon(connection);
  end_after_letters(std::move(uids), [this, connection](const Result<void>& result) {
    if (result) return end_portion_soon(connection);
    ClosedConnection& closed = connections_.at(connection);
    closed.state = State::stuck;
    if (const auto done = std::exchange(closed.done, {})) done();
  });
}

void QueueDeleter::end_unused(metadata::QueueUid uid) {
  const auto* def = broker_.catalogue().find_queue(uid);
  // A restore declares a remainder some time before it loads the messages.
  if (def != nullptr && metadata::is_remainder(*def) && has_unfinished_restore(broker_.catalogue()))
    return;
  if (const auto wait = sending_.find(uid);
      def != nullptr && def->auto_delete && wait != sending_.end()) {
    if (wait->second == Sending::done)
      sending_.erase(wait);
    else
      wait->second = Sending::outdated;
  }
  if (ending_.contains(uid) || !unused_.insert(uid).second) return;
  ask_majority();
}

/// The queue may have just been declared, or its leader may be changing. The next leader checks the
/// condition, and by then has the messages that this node's clients have published.
void QueueDeleter::end_if(metadata::QueueUid uid, const DeleteIf& condition, Done done) {
  const auto queue = broker_.queues().endpoint(uid);
  if (!queue) return done({QueueError::gone, {}, 0});
  queue->ask_depth(
      [this, queue, condition, done = std::move(done)](const broker::Asked<QueueDepth>& depth) {
        if (depth.error != QueueError::none) return done({depth.error, {}, 0});
        if (condition.requester.has_gone()) return done({QueueError::expired, {}, 0});
        const auto uid = queue->def().uid;
        if (!broker_.queues().served(uid)) return begin_deletion(broker_, queue, condition, done);
        asked_.push_back({uid, condition, done});
        ask_majority();
      });
}

void QueueDeleter::ask_majority() {
  const bool alone = broker_.catalogue().members().size() < 2;
  judge(alone);
  if (alone || asking_ || (unused_.empty() && asked_.empty())) return;
  asking_ = true;
  broker_.env().propose({metadata::DeleteQueues{}},
                        [this](const std::vector<Result<void>>& results) {
                          asking_ = false;
                          if (results.front()) return judge(true);
                          if (!unused_.empty()) {
                            again_at_ = broker_.steady_ms() + kAgainMs;
                            arm();
                          }
                          for (const Asked& asked : std::exchange(asked_, {}))
                            asked.done({QueueError::none, results.front(), 0});
                        },
                        {});
}

/// Returns the next portion of the possibly unused queues that can be checked now.
std::vector<metadata::QueueUid> QueueDeleter::take_unused(
    bool agreed, const std::function<bool(metadata::QueueUid)>& waits) {
  std::vector<metadata::QueueUid> uids;
  auto at = unused_.lower_bound(agreed ? 0 : metadata::kOwnUids);
  while (at != unused_.end() && uids.size() < kQueuesPerDeletion) {
    const auto one = at++;
    if (!waits(*one)) uids.push_back(unused_.extract(one).value());
  }
  if (at != unused_.end())
    broker_.work().add([this] {
      ask_majority();
      return false;
    });
  return uids;
}

/// Checks the conditions. Unless `agreed` is set, only queues that need no majority are checked.
/// A queue whose leadership is in doubt is checked again later.
void QueueDeleter::judge(bool agreed) {
  const auto waits = [this, agreed](metadata::QueueUid uid) {
    const auto* def = broker_.catalogue().find_queue(uid);
    if (!agreed) return def == nullptr || !def->own;
    if (!may_be_deposed(broker_, uid)) return false;
    if (again_at_ == 0) {
      again_at_ = broker_.steady_ms() + kAgainMs;
      arm();
    }
    return true;
  };
  std::vector<metadata::QueueUid> over, used;
  std::vector<std::pair<Done, QueueDeletion>> refused, ended;
  std::vector<Asked> moved, owing;
  std::vector<std::pair<Asked, Figure>> plain;
  for (const auto uid : take_unused(agreed, waits)) {
    const auto queue = broker_.queues().served(uid);
    // Queues become passive in slices, some time after a switchover has closed their consumers.
    if (queue && queue->life_is_over() && !broker_.catalogue().cluster().site.passive()) {
      if (has_sent_letters(uid))
        over.push_back(uid);
      else if (!lingers(uid))  // A hold keeps it.
        used.push_back(uid);
      continue;
    }
    if (!is_sending(uid)) sending_.erase(uid);
    used.push_back(uid);
  }
  auto lines = lines_of_unused(broker_, over);
  for (Asked& asked : std::exchange(asked_, {})) {
    if (waits(asked.uid)) {
      asked_.push_back(std::move(asked));
      continue;
    }
    const auto queue = broker_.queues().served(asked.uid);
    if (!queue) {  // led by another member, or deleted
      moved.push_back(std::move(asked));
      continue;
    }
    const QueueDepth depth = queue->depth();
    QueueDeletion end{check_condition(asked.condition, depth), {}, depth.ready};
    // Another deletion may have come first. Only a node-local remainder is discarded from here.
    const bool is_plain = !asked.condition.any() && !queue->def().own;
    if (end.refused == QueueError::none && (asked.condition.any() || is_plain) &&
        serves_remainder(broker_, asked.uid))
      end = {QueueError::gone, {}, 0};
    // A queue that has failed since the request began reports neither messages nor consumers.
    if (queue->has_failed()) end.refused = QueueError::home_down;
    if (asked.condition.requester.has_gone()) end.refused = QueueError::expired;
    if (end.refused == QueueError::none && !asked.has_awaited_letters &&
        !has_lasting_transfers(broker_) && debts_.owes_letters(asked.uid)) {
      owing.push_back(std::move(asked));
      continue;
    }
    if (end.refused == QueueError::none && is_plain) {
      plain.emplace_back(std::move(asked), end.messages);
      continue;
    }
    if (end.refused == QueueError::none) over.push_back(asked.uid);
    (end.refused == QueueError::none ? ended : refused)
        .emplace_back(std::move(asked.done), std::move(end));
  }
  for (const auto uid : over) {
    hide(uid);
    const auto queue = broker_.queues().served(uid);
    queue->close();
    // A stream has no seal, so its next leader would be open again.
    if (queue->def().type == metadata::QueueType::stream && has_lasting_transfers(broker_))
      notices_.announce_count(queue->def());
  }
  for (const auto& [asked, messages] : plain) hide(asked.uid);
  for (const auto uid : used) tell(uid);  // a waiting client may use any queue at once
  if (!over.empty())
    propose(over, [&log = broker_.log(), lines = std::move(lines),
                   ended = std::move(ended)](const Result<void>& result) {
      const Actor actor{kInternalUser, {}, "broker"};
      for (const AuditLine& line : lines)
        result ? line.write(log, actor) : line.write_failed(log, actor, result.error().code);
      for (const auto& [done, end] : ended) done({end.refused, result, end.messages});
    });
  for (const auto& [asked, messages] : plain) propose_plain(asked.uid, messages, asked.done);
  for (const auto& [done, end] : refused) done(end);
  for (Asked& asked : moved) end_if(asked.uid, asked.condition, std::move(asked.done));
  for (Asked& asked : owing) judge_after_letters(std::move(asked));
}

/// The next check does not wait for newer dead letters, or a steady flow of them would postpone the
/// deletion for ever.
void QueueDeleter::judge_after_letters(Asked asked) {
  const metadata::QueueUid uid = asked.uid;
  debts_.wait(uid, [this, asked = std::move(asked)](bool is_served) mutable {
    asked.has_awaited_letters = is_served;
    asked_.push_back(std::move(asked));
    ask_majority();
  });
}

/// From now on, this node's clients see the queue as deleted.
void QueueDeleter::hide(metadata::QueueUid uid) {
  ending_.try_emplace(uid, State::closed);
  const auto queue = broker_.queues().served(uid);
  if (VhostRuntime* vhost = broker_.vhost(queue->def().vhost))
    vhost->router.drop_queue(queue->def().name);
}

std::uint64_t QueueDeleter::awaited_messages() const {
  const auto owes = [this](metadata::QueueUid uid) { return debts_.owes_letters(uid); };
  if (debts_.awaited_messages() != 0) return debts_.awaited_messages();
  return std::ranges::count_if(asked_, owes, &Asked::uid) + std::ranges::count_if(unused_, owes);
}

bool QueueDeleter::lingers(metadata::QueueUid uid) const {
  if (winding_up_.contains(uid)) return true;
  if (!is_sending(uid) || !debts_.is_awaited(uid)) return false;
  const auto queue = broker_.queues().served(uid);
  return queue && queue->life_is_over();
}

bool QueueDeleter::is_sending(metadata::QueueUid uid) const {
  const auto wait = sending_.find(uid);
  return wait != sending_.end() && wait->second != Sending::done;
}

/// If the result is false, the unused queue is checked again after its dead letters have left. It
/// stays open meanwhile, because a closed queue refuses the publishers of other nodes.
bool QueueDeleter::has_sent_letters(metadata::QueueUid uid) {
  if (is_sending(uid)) return false;
  constexpr auto kCause = QueueDebts::Cause::unused;
  if (sending_.erase(uid) != 0 || has_lasting_transfers(broker_) ||
      !debts_.owes_letters(uid, kCause))
    return true;
  sending_.emplace(uid, Sending::running);
  const auto judge_again = [this, uid](bool is_served) {
    const auto wait = sending_.extract(uid);
    if (is_served && wait && wait.mapped() == Sending::running)
      sending_.emplace(uid, Sending::done);
    if (!broker_.queues().served(uid)) return tell(uid);
    renew_waiters(uid);
    unused_.insert(uid);
    ask_majority();
  };
  debts_.wait(uid, judge_again, kCause);
  return false;
}

void QueueDeleter::end_after_letters(std::vector<metadata::QueueUid> uids, Proposed done) {
  for (const auto uid : uids) ending_.try_emplace(uid, State::closed);
  std::vector<metadata::QueueUid> owing;
  for (const auto uid : uids)
    if (debts_.owes_letters(uid)) owing.push_back(uid);
  if (owing.empty()) return propose(uids, std::move(done));
  if (has_lasting_transfers(broker_))
    return propose(uids, [this, owing, done = std::move(done)](const Result<void>& result) {
      if (!result) return done(result);
      const auto count_end = after_all_calls(owing.size(), [done] { done({}); });
      for (const auto uid : owing) when_gone(uid, count_end);
    });
  const auto count_paid = after_all_calls(
      owing.size(),
      [this, uids = std::move(uids), done = std::move(done)] { propose(uids, done); });
  for (const auto uid : owing) debts_.wait(uid, [count_paid](bool) { count_paid(); });
}

/// Keeps the callers of when_gone() waiting while the messages of a remainder move, because their
/// clients may read those messages next.
void QueueDeleter::wind_up(metadata::QueueUid uid) {
  if (!winding_up_.insert(uid).second) return;
  debts_.wait(uid, [this, uid](bool is_served) {
    winding_up_.erase(uid);
    if (!is_served) return tell(uid);
    renew_waiters(uid);
    if (!serves_remainder(broker_, uid)) return;  // The deletion has yet to be applied.
    broker_.queues().served(uid)->life_is_over() ? end_unused(uid) : tell(uid);
  });
}

void QueueDeleter::propose(const std::vector<metadata::QueueUid>& uids, Proposed done) {
  broker_.work().budget().pay(kQueueEndCost * std::ssize(uids));
  proposer_.propose(uids, [this, uids, done = std::move(done)](const Result<void>& result) {
    on_proposed(uids, result);
    done(result);
  });
}

/// The queue stays open for the clients of other nodes, whose publishes would get negative
/// confirms. It is closed only if the deletion has to be proposed again.
void QueueDeleter::propose_plain(metadata::QueueUid uid, Figure messages, Done done) {
  broker_.work().budget().pay(kQueueEndCost);
  proposer_.propose_for_client(uid, [=, this, done = std::move(done)](const Result<void>& result) {
    if (const auto queue = broker_.queues().served(uid); queue && !result && ending_.contains(uid))
      queue->close();
    on_proposed({uid}, result);
    done({QueueError::none, result, messages});
  });
}

void QueueDeleter::on_proposed(const std::vector<metadata::QueueUid>& uids,
                               const Result<void>& result) {
  if (!result) {
    for (const auto uid : uids)
      if (const auto found = ending_.find(uid); found != ending_.end())
        found->second = State::stuck;
    if (again_at_ == 0) again_at_ = broker_.steady_ms() + kAgainMs;
    arm();
  }
  for (const auto uid : uids)
    if (!result || !serves_remainder(broker_, uid)) tell(uid);
}

// ---- waiting for a deletion --------------------------------------------------

QueueDeleter::State QueueDeleter::state(metadata::QueueUid uid) const {
  if (const auto found = ending_.find(uid); found != ending_.end()) return found->second;
  const auto* def = connections_.empty() ? nullptr : broker_.catalogue().find_queue(uid);
  const auto owner = def == nullptr ? connections_.end() : connections_.find(def->owner_connection);
  const bool waits = owner != connections_.end() && owner->second.uids.contains(uid);
  return waits ? owner->second.state : State::open;
}

bool QueueDeleter::is_orphan(metadata::QueueUid uid) const {
  const auto* def = broker_.catalogue().find_queue(uid);
  return def != nullptr && !def->moves() && (def->exclusive || !def->durable) &&
         def->home != broker_.options().self && broker_.env().suspects(def->home);
}

void QueueDeleter::when_gone(metadata::QueueUid uid, std::function<void()> done) {
  if (state(uid) == State::open && serves_remainder(broker_, uid)) wind_up(uid);
  if (state(uid) == State::open && !judges(uid)) return done();
  const Millis until = broker_.steady_ms() + kWaitMs;
  waiters_.emplace(uid, Waiter{until, std::move(done)});
  if (due_ == 0 || until < due_) due_ = until;  // thousands may wait after a node failure
  broker_.env().want_turn();
  if (state(uid) == State::closed && !ending_.contains(uid))
    end_after_letters({uid}, ignoring_result({}));  // ahead of its portion
}

void QueueDeleter::renew_waiters(metadata::QueueUid uid) {
  for (auto [at, end] = waiters_.equal_range(uid); at != end; ++at)
    at->second.until = broker_.steady_ms() + kWaitMs;
}

void QueueDeleter::tell(metadata::QueueUid uid) {
  if (winding_up_.contains(uid)) return;
  auto [from, to] = waiters_.equal_range(uid);
  std::vector<std::function<void()>> told;
  for (auto at = from; at != to; ++at) told.push_back(std::move(at->second.done));
  waiters_.erase(from, to);
  for (const auto& done : told) done();
}

void QueueDeleter::gone(metadata::QueueUid uid) {
  notices_.forget(uid);
  ending_.erase(uid);
  sending_.erase(uid);
  unused_.erase(uid);
  const metadata::QueueDef* const left = broker_.catalogue().find_queue(uid);
  if (left != nullptr && metadata::is_remainder(*left) && broker_.queues().served(uid)) {
    wind_up(uid);
    // The queue gets the definition of its remainder after this call.
    return broker_.work().add([this, uid] {
      wind_up(uid);
      return false;
    });
  }
  if (!waiters_.contains(uid)) return;
  gone_.push_back(uid);
  due_ = 1;
  broker_.env().want_turn();
}

void QueueDeleter::left(metadata::QueueUid uid) {
  unused_.erase(uid);
  if (!is_sending(uid)) sending_.erase(uid);
  if (ending_.erase(uid) == 0) return;
  const auto* def = broker_.catalogue().find_queue(uid);
  VhostRuntime* vhost = def == nullptr ? nullptr : broker_.vhost(def->vhost);
  if (vhost != nullptr && !metadata::is_remainder(*def)) vhost->router.put_queue(def->name, uid);
}

/// The extra time that slow discs add to a deletion. Nothing is being written for an orphaned
/// queue.
Millis QueueDeleter::syncs_ms(metadata::QueueUid uid) const {
  const bool under_way = ending_.contains(uid) || unused_.contains(uid);
  return under_way ? broker_.env().stores().syncs_ms(kEndSyncs) : 0;
}

void QueueDeleter::arm() {
  due_ = again_at_;
  for (const auto& [uid, waiter] : waiters_)
    if (const Millis until = waiter.until + syncs_ms(uid); due_ == 0 || until < due_) due_ = until;
  if (!gone_.empty()) due_ = 1;
  if (due_ != 0) broker_.env().want_turn();
}

/// A closed connection goes on with its next portion when the failed deletions have succeeded.
void QueueDeleter::propose_stuck(Millis now) {
  std::vector<std::vector<metadata::QueueUid>> portions;
  for (const auto& [uid, state] : ending_) {
    if (state != State::stuck) continue;
    if (may_be_deposed(broker_, uid)) {
      again_at_ = now + kAgainMs;
      continue;
    }
    if (portions.empty() || portions.back().size() == kQueuesPerDeletion) portions.emplace_back();
    portions.back().push_back(uid);
  }
  const auto resume = [this](const Result<void>& result) {
    if (!result) return;
    for (auto& [connection, closed] : connections_)
      if (std::exchange(closed.state, State::closed) == State::stuck) end_portion_soon(connection);
  };
  if (portions.empty()) resume({});
  for (const auto& uids : portions) propose(uids, resume);
}

void QueueDeleter::on_timer(Millis now) {
  for (const auto uid : std::exchange(gone_, {})) tell(uid);
  std::vector<std::function<void()>> late;
  for (auto at = waiters_.begin(); at != waiters_.end();) {
    // A declaration that passed now would get a queue that is about to be deleted.
    if (now >= at->second.until && lingers(at->first)) at->second.until = now + kWaitMs;
    if (now < at->second.until + syncs_ms(at->first)) {
      ++at;
      continue;
    }
    late.push_back(std::move(at->second.done));
    at = waiters_.erase(at);
  }
  for (const auto& done : late) done();
  if (again_at_ != 0 && now >= again_at_) {
    again_at_ = 0;
    propose_stuck(now);
    if (!unused_.empty() || !asked_.empty()) ask_majority();
  }
  arm();
}

}  // namespace warren::broker

#include "node/broker/deletion/queue_debts.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/bound.h"
#include "base/memory/memory_account.h"
#include "base/plumbing/probe.h"
#include "base/turn/debts.h"
#include "cluster/metadata/inert.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/broker.h"
#include "node/broker/obeyed_settings.h"
#include "node/broker/publish_holds.h"
#include "node/queues/atomic_commit.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {
namespace {

constexpr Millis kLetterPatienceMs = 10'000;  // outlasts an election in the target's Raft group
constexpr Debts::Kind kOwedSettlements{"waiting settlements", Debts::kEndless};
constexpr Debts::Kind kOwedCommits{"unfinished commits", Debts::kEndless};
constexpr Debts::Kind kOwedMovingCommits{"commits on their way", kLetterPatienceMs};
constexpr Debts::Kind kOwedDepartures{"messages that may be due", kLetterPatienceMs};
constexpr Debts::Kind kOwedLetters{"unsent dead letters", kLetterPatienceMs};
constexpr Debts::Kind kOwedHeldLetters{"held dead letters", Debts::kEndless};

constexpr int kLetterSyncs = 4;
constexpr Millis kLetterReviewMs = 20;
constexpr Bound<std::size_t> kWaitsPerTurn{"reviewed queue debts", 64, 1};
constexpr std::uint64_t kLetterWaitBytes = 1'024;  // an estimate, with the request in `done`

QueueSettings current_settings(Broker& broker, const metadata::QueueDef& def) {
  return obeyed_settings(broker, def, broker.policies_for(def));
}

/// No policy applies to a remainder, so its arguments take the place of the queue's policies.
FieldTable remainder_arguments(const metadata::QueueDef& def, const QueueSettings& settings) {
  FieldTable arguments;
  arguments.set(std::string(metadata::kRemainderArgument), FieldValue(def.name));
  if (!settings.dead_letter_exchange) return arguments;
  const auto keep = [&arguments](const char* name, const auto& value) {
    if (value) arguments.set(name, FieldValue(*value));
  };
  keep("x-dead-letter-exchange", settings.dead_letter_exchange);
  keep("x-dead-letter-routing-key", settings.dead_letter_routing_key);
  keep("x-message-ttl", settings.message_ttl_ms);
  keep("x-max-length", settings.max_length);
  keep("x-max-length-bytes", settings.max_length_bytes);
  arguments.set("x-overflow", FieldValue(overflow_name(settings.overflow)));
  if (settings.dead_letter_at_least_once)
    arguments.set("x-dead-letter-strategy", FieldValue("at-least-once"));
  return arguments;
}

}  // namespace

/// The debts of one queue, for one caller. The object does not move, because the list refers to it.
class QueueDebts::Wait {
 public:
  Wait(Broker& broker, metadata::QueueUid uid, Cause cause, Done done)
      : uid(uid),
        queue(broker.queues().queue(uid)),
        done(std::move(done)),
        broker_(broker),
        cause_(cause),
        may_remain_(has_lasting_transfers(broker)),
        commits_end_(cause == Cause::routing ? 0 : queue.lock()->next_position()),
        charge_(broker.memory().account(MemoryUse::connections), kLetterWaitBytes) {
    debts_.add(kOwedSettlements, [this] { return settlements_; });
    debts_.add(may_remain_ ? kOwedMovingCommits : kOwedCommits, [this] { return commits_; });
    debts_.add(kOwedDepartures, [this] { return departures_; });
    debts_.add(kOwedLetters, [this] { return letters_; });
    debts_.add(kOwedHeldLetters, [this] { return held_; });
    debts_.wait(broker.steady_ms(), 0, [this](const Debts::List& left) { given_up_ = left; });
    measure(*queue.lock());
  }

  /// Returns true when the wait is over.
  bool review(Queue& source, bool is_due) {
    // A node that stops or drains wakes no queue whose dead letters have had to wait.
    const bool may_sleep = is_due && held_ == 0 && broker_.queues().sender().holds_back();
    measure(source);
    if (std::exchange(needs_wake_, false) || may_sleep) ServedContents::wake(source);
    debts_.review(broker_.steady_ms(), broker_.env().stores().syncs_ms(kLetterSyncs));
    return !debts_.is_waiting();
  }

  /// At least 1, unless a hold delays the end.
  std::uint64_t messages() const {
    return held_ != 0 ? 0 : std::max<std::uint64_t>(1, settlements_ + departures_ + dying_);
  }
  bool has_given_up(const Debts::Kind& kind) const {
    return std::ranges::count(given_up_, &kind, &Debts::Owed::kind) != 0;
  }

  const metadata::QueueUid uid;
  const std::weak_ptr<Queue> queue;
  const Done done;
  std::uint64_t counted{0};  ///< the share of QueueDebts::awaited_messages_

 private:
  void measure(Queue& source) {
    const OwedLetters owed = ServedContents::owed_letters(source);
    if (cause_ == Cause::unused) held_ = broker_.alarms().holds().held_letters(uid);
    commits_ = ServedContents::owed_commits(source, commits_end_, !may_remain_);
    // They may reject deliveries, whose dead letters are awaited next.
    if (commits_ != 0 && !may_remain_) return;
    dying_ = owed.span ? owed.dying : 0;
    if (!end_) measure_first_phase(source, owed);
    if (settlements_ + departures_ == 0) measure_letters(owed);
  }

  /// No more messages are awaited than the queue had at the start, since a publisher may keep it
  /// behind for ever.
  void measure_first_phase(Queue& source, const OwedLetters& owed) {
    if (settlements_ != 0) {
      settlements_ = owed.settlements;
      if (settlements_ != 0 || owed.may_be_due == 0 || cause_ == Cause::routing) return;
      ServedContents::doubt_departures(source);
      needs_wake_ = true;
      departures_ = owed.may_be_due;
      sent_with_departures_ = owed.sent + owed.dying + departures_;
      return;
    }
    const std::uint64_t died = std::min(owed.sent + owed.dying, sent_with_departures_);
    departures_ =
        owed.is_behind ? std::min({departures_, owed.may_be_due, sent_with_departures_ - died}) : 0;
  }

  /// Progress needs both signs. Refusals alone advance the first position, and the letters for
  /// other targets raise the count while the first one is stuck.
  void measure_letters(const OwedLetters& owed) {
    const bool is_first = !end_;
    if (is_first) end_ = owed.span ? owed.span->end : 0;
    if (!owed.span || owed.span->first >= *end_) {
      letters_ = 0;
    } else if (is_first || (owed.span->first != first_ && owed.sent != sent_)) {
      first_ = owed.span->first;
      sent_ = owed.sent;
      letters_ = *end_ - first_;
    }
  }

  Broker& broker_;
  const Cause cause_;
  const bool may_remain_;
  const std::uint64_t commits_end_;
  MemoryCharge charge_;
  Debts debts_;
  Debts::List given_up_;
  std::uint64_t settlements_{1};  ///< They are measured until they are 0, and come first.
  std::uint64_t commits_{0}, departures_{0}, held_{0}, dying_{0};
  std::uint64_t letters_{0};               ///< in positions
  std::uint64_t sent_with_departures_{0};  ///< OwedLetters::sent, if all messages were due
  std::optional<std::uint64_t> end_;       ///< of the awaited positions; set in the second phase
  std::uint64_t first_{0}, sent_{0};       ///< at the last progress
  bool needs_wake_{false};  ///< A wait may begin inside a call of the queue, which cannot be woken.
};

QueueDebts::QueueDebts(Broker& broker) : broker_(broker) {}
QueueDebts::~QueueDebts() = default;

bool QueueDebts::owes_letters(metadata::QueueUid uid, Cause cause) const {
  const auto queue = broker_.queues().queue(uid);
  if (!queue) return false;
  if (cause == Cause::unused && broker_.alarms().holds().held_letters(uid) != 0) return true;
  const OwedLetters owed = ServedContents::owed_letters(*queue);
  if (owed.settlements != 0) return true;
  if (cause != Cause::routing &&
      (owed.may_be_due != 0 || ServedContents::owed_commits(*queue, queue->next_position(),
                                                            !has_lasting_transfers(broker_)) != 0))
    return true;
  if (!owed.span) return false;
  const auto stuck = stuck_.find(uid);
  return stuck == stuck_.end() || stuck->second.first != owed.span->first ||
         stuck->second.end < owed.span->end;
}

void QueueDebts::wait(metadata::QueueUid uid, Done done, Cause cause) {
  if (!owes_letters(uid, cause)) return done(broker_.queues().served(uid) != nullptr);
  if (cause == Cause::routing) WARREN_PROBE("the removal of a route waits for dead letters");
  if (waits_.empty()) due_ = broker_.steady_ms();
  Wait& wait = *waits_.emplace_back(std::make_unique<Wait>(broker_, uid, cause, std::move(done)));
  count_awaited(wait, wait.messages());
  broker_.env().want_turn();
}

void QueueDebts::count_awaited(Wait& wait, std::uint64_t messages) {
  const std::uint64_t before = std::exchange(wait.counted, messages);
  awaited_messages_ += messages - before;
  if (before == 0 && messages != 0) awaited_.insert(wait.uid);
  if (before != 0 && messages == 0) awaited_.erase(awaited_.find(wait.uid));
}

void QueueDebts::review_some() {
  const Millis now = broker_.steady_ms();
  const bool is_due = now >= due_;
  if (is_due) due_ = now + kLetterReviewMs;
  for (std::size_t left = std::min<std::size_t>(waits_.size(), kWaitsPerTurn); left > 0; --left) {
    std::unique_ptr<Wait> wait = std::move(waits_.front());
    waits_.pop_front();
    const auto queue = wait->queue.lock();
    const bool is_served = queue && !ServedContents::has_ended(*queue);
    if (is_served && !wait->review(*queue, is_due)) {
      count_awaited(*wait, wait->messages());
      waits_.push_back(std::move(wait));
      continue;
    }
    if (is_served && wait->has_given_up(kOwedLetters))
      if (const auto span = ServedContents::owed_letters(*queue).span)
        stuck_[wait->uid] = {span->first, span->end};
    if (is_served && wait->has_given_up(kOwedDepartures) && !has_lasting_transfers(broker_))
      broker_.log().warning(LogArea::queue,
                            "the deletion of queue '{}' in vhost '{}' no longer waits for messages "
                            "that are due to become dead letters, because none of them has left",
                            queue->def().name, queue->def().vhost);
    count_awaited(*wait, 0);
    wait->done(is_served);
    broker_.env().want_turn();
  }
}

std::uint64_t QueueDebts::stuck_letters(metadata::QueueUid uid) const {
  const auto queue = broker_.queues().queue(uid);
  const auto stuck = stuck_.find(uid);
  if (!queue || stuck == stuck_.end()) return 0;
  const OwedLetters owed = ServedContents::owed_letters(*queue);
  if (!owed.span || stuck->second.first != owed.span->first) return 0;
  return std::min(owed.dying, stuck->second.end - stuck->second.first);
}

/// The remainder of a queue that is inert or out of service would never send anything.
bool QueueDebts::may_remain(const metadata::QueueDef& def) const {
  return has_lasting_transfers(broker_) && !def.delays && def.type != metadata::QueueType::stream &&
         !metadata::is_remainder(def) && !metadata::is_inert(def.arguments) &&
         !broker_.queues().faults().is_out_of_service(def.uid) &&
         (AtomicCommit::takes_part(def) || current_settings(broker_, def).dead_letter_exchange);
}

bool QueueDebts::has_debts(metadata::QueueUid uid) const {
  const auto queue = broker_.queues().queue(uid);
  return queue && (ServedContents::owes_messages(*queue) ||
                   ServedContents::owed_letters(*queue).may_be_due != 0);
}

bool QueueDebts::must_remain(const metadata::QueueDef& def, bool is_sealed) const {
  const bool knows_debts = def.moves() ? is_sealed : broker_.queues().is_home(def);
  return may_remain(def) && (!knows_debts || has_debts(def.uid));
}

metadata::DeleteQueue QueueDebts::deletion_of(const metadata::QueueDef& def,
                                              bool leaves_remainder) const {
  metadata::DeleteQueue command{def.vhost, def.name, def.uid};
  if (leaves_remainder)
    command.remainder = remainder_arguments(def, current_settings(broker_, def));
  return command;
}

std::vector<metadata::Command> QueueDebts::deletions_of(
    std::vector<metadata::QueueUid> uids,
    const std::function<bool(const metadata::QueueDef&)>& remains) const {
  std::vector<metadata::Command> commands;
  std::erase_if(uids, [&](metadata::QueueUid uid) {
    const metadata::QueueDef* const def = broker_.catalogue().find_queue(uid);
    if (def == nullptr || !remains(*def)) return false;
    commands.emplace_back(deletion_of(*def, true));
    return true;
  });
  if (!uids.empty()) commands.emplace_back(metadata::DeleteQueues{std::move(uids)});
  return commands;
}

std::vector<metadata::Command> QueueDebts::unsealed_deletions_of(
    const std::vector<metadata::QueueUid>& uids) const {
  return deletions_of(uids, [this](const auto& def) { return !def.own && may_remain(def); });
}

void QueueDebts::on_remainder(const metadata::QueueDef& def) {
  WARREN_PROBE("a queue leaves a remainder");
  if (!def.durable || !has_debts(def.uid)) return;
  broker_.log().info(LogArea::queue,
                     "queue '{}' in vhost '{}' was deleted while it owed messages to other queues; "
                     "it stays as '{}' until they have arrived",
                     metadata::declared_name(def), def.vhost, def.name);
}

void QueueDebts::on_deleted(const metadata::QueueDef& def) {
  stuck_.erase(def.uid);
  const auto queue = broker_.queues().queue(def.uid);
  if (!queue || broker_.catalogue().find_vhost(def.vhost) == nullptr) return;
  if (const std::uint64_t unsent = ServedContents::unsent_letters(*queue); unsent != 0)
    broker_.log().warning(LogArea::queue,
                          "queue '{}' in vhost '{}' was deleted with {} unsent dead letters",
                          def.name, def.vhost, unsent);
}

}  // namespace warren::broker

#include "node/broker/deletion/queue_debts.h"

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {
namespace {

constexpr Millis kLetterPatienceMs = 10'000;  // outlasts an election in the target's Raft group
constexpr int kLetterSyncs = 4;
constexpr Millis kLetterReviewMs = 20;
constexpr Millis kLongestLetterTurnMs = 1'000;
constexpr std::size_t kWaitsPerTurn = 64;
constexpr std::uint64_t kLetterWaitBytes = 512;  // an estimate, with the request that `done` holds

}  // namespace

bool QueueDebts::owes_letters(metadata::QueueUid uid) const {
  const auto queue = broker_.queues().queue(uid);
  if (!queue) return false;
  const OwedLetters owed = ServedContents::owed_letters(*queue);
  if (owed.is_incomplete || !owed.span) return owed.is_incomplete;
  const auto stuck = stuck_.find(uid);
  return stuck == stuck_.end() || stuck->second.first != owed.span->first ||
         stuck->second.end < owed.span->end;
}

void QueueDebts::wait(metadata::QueueUid uid, Done done) {
  if (!owes_letters(uid)) return done(broker_.queues().served(uid) != nullptr);
  if (waits_.empty()) due_ = reviewed_at_ = broker_.steady_ms();
  awaited_.insert(uid);
  MemoryAccount& account = broker_.memory().account(MemoryUse::connections);
  waits_.push_back(
      {uid, broker_.queues().queue(uid), std::move(done), MemoryCharge(account, kLetterWaitBytes)});
  broker_.env().want_turn();
}

void QueueDebts::review_some() {
  const Millis now = broker_.steady_ms();
  running_ms_ += std::min(now - std::exchange(reviewed_at_, now), kLongestLetterTurnMs);
  const bool is_due = now >= due_;
  if (is_due) due_ = now + kLetterReviewMs;
  for (std::size_t left = std::min(waits_.size(), kWaitsPerTurn); left > 0; --left) {
    Wait wait = std::move(waits_.front());
    waits_.pop_front();
    const auto queue = wait.queue.lock();
    const bool is_served = queue && !ServedContents::has_ended(*queue);
    if (is_served && !is_over(wait, *queue)) {
      // A node that stops or drains wakes no queue whose dead letters have had to wait.
      if (is_due && broker_.queues().dead_letters().holds_back()) ServedContents::wake(*queue);
      waits_.push_back(std::move(wait));
      continue;
    }
    awaited_.erase(awaited_.find(wait.uid));
    wait.done(is_served);
    broker_.env().want_turn();
  }
}

/// Progress needs both signs. Refusals alone advance the first position, and the letters for other
/// targets raise the count while the first one is stuck.
bool QueueDebts::is_over(Wait& wait, Queue& queue) {
  const OwedLetters owed = ServedContents::owed_letters(queue);
  if (!wait.end && owed.is_incomplete) return false;
  if (!owed.span) return true;
  if (!wait.end || (owed.span->first != wait.first && owed.sent != wait.sent)) {
    wait.first = owed.span->first;
    wait.sent = owed.sent;
    wait.progressed_at = running_ms_;
  }
  if (!wait.end) wait.end = owed.span->end;
  const Millis patience = kLetterPatienceMs + broker_.env().stores().syncs_ms(kLetterSyncs);
  if (owed.span->first >= *wait.end) return true;
  if (running_ms_ - wait.progressed_at < patience) return false;
  stuck_[wait.uid] = {owed.span->first, owed.span->end};
  return true;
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

// The queue of an exchange that holds messages back: they leave it in the order in which they are
// due.
#include <algorithm>

#include "node/queues/queue/dispatcher.h"

namespace warren::broker {

namespace {

constexpr std::uint64_t kWindow = Transfers::kKept;  // sent, and a new leader would send them again
constexpr std::uint32_t kStepsPerPump = 32;          // two for each message; a turn has some pumps
constexpr std::uint32_t kKeysPerPump = 256;          // expired keys that are forgotten
constexpr std::size_t kReadAhead = 64;               // due messages whose bodies are read together
constexpr Millis kClockCheck = 10'000;               // the wall clock may be set

}  // namespace

bool Dispatcher::pump_delays() {
  // None may go before one that is due earlier: all due times must be known.
  if (reading_->unread.end != 0 && !read_again()) return wants_pump_;
  Delays& d = *delays();
  const std::uint64_t in_doubt = ledger_.removals_in_doubt();
  std::uint32_t forgotten = 0;
  for (; forgotten < kKeysPerPump && !d.remembered.empty() &&
         d.remembered.first_to_expire().at <= now_wall_;
       ++forgotten)
    forget(d.remembered.first_to_expire().position);
  wants_pump_ |= forgotten == kKeysPerPump;
  std::uint32_t steps = 0;
  for (; steps < kStepsPerPump && asked_ + in_doubt < kWindow; ++steps) {
    for (; steps < kStepsPerPump && d.due.size() < kReadAhead && !d.index.empty() &&
           d.index.front().at <= now_wall_;
         ++steps)
      d.due.push_back(d.index.pop().position);
    if (d.due.empty()) break;
    if (!send_due(d.due.front())) {
      waits_ = true;
      for (const Position p : d.due) ledger_.open(side_, p);  // asks for those that are not here
      break;
    }
    d.due.pop_front();
  }
  waits_ |= in_doubt != 0 && asked_ + in_doubt >= kWindow;  // else answers end it
  log_remembered();
  wants_pump_ |= steps >= kStepsPerPump;
  return wants_pump_;
}

/// False: its body is not here, or the group may have another leader, now or in a moment.
bool Dispatcher::send_due(Position p) {
  const bool again = dying_.contains(p);  // a queue had refused it
  const Run* run = open_for_a_while(p);
  if (run == nullptr || !ledger_.may_leave(*run) || host_.holds_back(queue_)) return false;
  const BlockRef block = run->block;
  const MessageView m(block->data() + run->base + side_.offset);
  if (!again) {
    Held held = held_of(m, p, 0);
    held.logged = run->logged();
    held.persistent &= held.logged;
    ready_.take(*ready_.next_from(p));
    ready_bytes_ -= held.body_bytes;
    keep_dying(held, DeathReason::expired);
    if (settings_->remembers != 0) remember(m);
  }
  dying_.at(p).asked = true;
  ++asked_;
  host_.dead_letter_kept(queue_, {0, p, m, &block, false, 0}, DeathReason::expired);
  return true;
}

Millis Dispatcher::next_due(Millis now) const {
  const Delays* d = delays();
  if (d == nullptr || reading_->unread.end != 0) return kNever;
  Millis wait = kNever;
  // What is due already has its turn, or waits for an answer or a body, which brings one.
  if (!d->index.empty() && d->due.empty()) wait = d->index.front().at - host_.wall_ms();
  if (wait <= 0 && (waits_ || asked_ >= kWindow)) wait = kNever;
  if (!d->remembered.empty())
    wait = std::min(wait, d->remembered.first_to_expire().at - host_.wall_ms());
  return wait == kNever ? kNever : now + std::clamp<Millis>(wait, 0, kClockCheck);
}

}  // namespace warren::broker

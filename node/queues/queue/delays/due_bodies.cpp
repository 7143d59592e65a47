#include "node/queues/queue/delays/due_bodies.h"

#include <algorithm>
#include <optional>

#include "base/memory/memory_account.h"

namespace warren::broker {

namespace {

/// A message that is due later than this is not worth its memory.
constexpr Millis kCopiedAheadMs = 30'000;
/// A larger run has a large message, whose copy would take too long.
constexpr std::size_t kLargestCopiedRun = 1 << 20;
/// A longer run is copied in parts, each of which takes half a slice at most.
constexpr Position kExaminedAtOnce = 512;
constexpr std::size_t kBytesPerCopy = 160;  // of the two trees and the block
constexpr WorkUnits kExaminedMessageCost = 200, kCopiedMessageCost = 800;

}  // namespace

DueBodies::Body DueBodies::open(Position p) {
  auto copy = copies_.find(p);
  if (copy == copies_.end()) {
    const Run* const run = state_.ledger.open(state_.side, p);
    const Body stored{run, state_.side};
    if (run == nullptr || !is_worth_copying(*run)) return stored;
    copy_from(*run, {state_.host.due_ms(state_.queue, stored.message()), p});
    copy = copies_.find(p);
    if (copy == copies_.end()) return stored;
    state_.ledger.cool(p);
  }
  opened_.index = state_.ledger.durable();  // Any durable entry lets the message leave.
  opened_.block = copy->second.record;
  return {&opened_, {}, true};
}

/// A queue may keep a few bodies anyway, so a short backlog and equal delays cause no copies.
bool DueBodies::is_worth_copying(const Run& run) const {
  const Ledger& ledger = state_.ledger;
  return run.live > 1 && run.bytes <= kLargestCopiedRun && run.entry_of_offsets() != 0 &&
         run.index <= ledger.durable() &&
         ledger.pager().resident_bytes() > ledger.options().resident_bytes_min;
}

/// The copies of all queues stop growing at an eighth of the node's share for delayed messages.
std::size_t DueBodies::byte_limit() const {
  const std::size_t own = state_.ledger.options().resident_bytes_max;
  const MemoryAccount* const account = state_.host.delayed_messages_account();
  if (account == nullptr) return own;
  const std::uint64_t shared = account->share() / 8;
  return std::min<std::uint64_t>(own, bytes_ + shared - std::min(shared, account->used()));
}

/// Copies the message `first`, and the messages of the run that are due soon after it.
void DueBodies::copy_from(const Run& run, Turn first) {
  const std::size_t limit = byte_limit();
  const auto copy = [&](const MessageView& message, Turn turn) {
    const std::size_t bytes = message.record_size() + kBytesPerCopy;
    if (!make_room(turn, bytes, limit)) return false;
    copies_.emplace(turn.second,
                    Copy{turn.first, Block::copy_of({message.raw(), message.record_size()})});
    turns_.insert(turn);
    bytes_ += bytes;
    state_.pay(kCopiedMessageCost);
    return true;
  };
  if (!copy(Body{&run, state_.side}.message(), first)) return;
  const Millis until = std::max(first.first, state_.now_wall) + kCopiedAheadMs;
  const Position begin = first.second - (first.second - run.first) % kExaminedAtOnce;
  Cursor cursor = state_.side;
  for (Position p = begin; p < std::min(run.end(), begin + kExaminedAtOnce); ++p) {
    const MessageView message = Body{state_.ledger.open(cursor, p), cursor}.message();
    state_.pay(kExaminedMessageCost);
    const Turn turn{state_.host.due_ms(state_.queue, message), p};
    if (turn <= first || turn.first > until || (message.flags() & kRemembered) != 0) continue;
    if (bytes_ + message.record_size() + kBytesPerCopy > limit && *turns_.rbegin() < turn) continue;
    const std::optional<ReadyIndex::Head> unsent = state_.ready.next_from(p);
    if (unsent && unsent->first == p && !contains(p)) copy(message, turn);
  }
}

/// The copies that are needed last give way.
bool DueBodies::make_room(Turn turn, std::size_t bytes, std::size_t limit) {
  while (bytes_ + bytes > limit && !turns_.empty() && turn < *turns_.rbegin())
    drop(turns_.rbegin()->second);
  return bytes_ + bytes <= limit;
}

void DueBodies::drop(Position p) {
  const auto copy = copies_.find(p);
  if (copy == copies_.end()) return;
  if (opened_.block == copy->second.record) opened_.block.reset();
  bytes_ -= copy->second.record->size() + kBytesPerCopy;
  turns_.erase({copy->second.due_ms, p});
  copies_.erase(copy);
}

void DueBodies::dispose(Remains& remains) {
  remains.take(copies_);
  remains.take(turns_);
  opened_.block.reset();
  bytes_ = 0;
}

}  // namespace warren::broker

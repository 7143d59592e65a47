// What a dispatcher must know of messages that were there before it, and no record tells in short:
// when they are due, and their de-duplication keys. They are read once, after a start or when this
// member becomes leader.
#include <algorithm>

#include "node/queues/queue/dispatcher.h"

namespace warren::broker {

namespace {

constexpr std::uint32_t kReadPerPump = 4096;  // messages; then others run

}  // namespace

void Dispatcher::note(const MessageView& m, Position p) {
  if (settings_->delays && settings_->deduplicates && (m.flags() & kRemembered) != 0)
    delays()->remembered.add(p, host_.due_ms(queue_, m));
  else if (settings_->delays)
    delays()->index.push({host_.due_ms(queue_, m), p});
  if (!settings_->deduplicates) return;
  if (const MessageKey key = host_.key_of(queue_, m); key != MessageKey())
    ledger_.repeats().keys().add(key, p);
}

void Dispatcher::begin_reading_again() {
  if (reading_ && ledger_.next() > 1) reading_->unread = {1, ledger_.next()};
}

/// False: more is to come, out of the log or in the next turn.
bool Dispatcher::read_again() {
  const RunTable& runs = ledger_.runs();
  std::vector<Range> live;
  for (std::uint32_t n = 0; reading_->unread.first < reading_->unread.end;) {
    const std::uint64_t id = runs.find(reading_->unread.first, side_.run_id);
    if (!runs.valid(id) || runs.at(id).first >= reading_->unread.end) break;
    const Position end = std::min(runs.at(id).end(), reading_->unread.end);
    live.clear();
    live_in(reading_->unread.first, end, live);
    std::sort(live.begin(), live.end(),
              [](const Range& a, const Range& b) { return a.first < b.first; });
    for (const Range& range : live)
      for (Position p = range.first; p < range.end; ++p, ++n) {
        reading_->unread.first = p;
        if (n == kReadPerPump) {
          wants_pump_ = true;
          return false;
        }
        const Run* run = open_for_a_while(p);
        ledger_.pager().read_ahead();
        if (run == nullptr) {
          waits_ = true;
          return false;
        }
        note(MessageView(run->block->data() + run->base + side_.offset), p);
      }
    reading_->unread.first = end;
  }
  reading_->unread = {};
  return true;
}

/// The run with `p`, if its bytes are here. The one that was read longest ago leaves memory for it.
const Run* Dispatcher::open_for_a_while(Position p) {
  constexpr std::size_t kRunsLoaded = 64;  // that stay in memory for their neighbours
  const Run* run = ledger_.open(side_, p);
  if (run == nullptr || (!reading_->loaded.empty() && run->contains(reading_->loaded.back())))
    return run;
  reading_->loaded.push_back(p);
  if (reading_->loaded.size() > kRunsLoaded) {
    if (!run->contains(reading_->loaded.front())) ledger_.cool(reading_->loaded.front());
    reading_->loaded.pop_front();
  }
  return run;
}

}  // namespace warren::broker

// A purge: the messages are gone at once, and what a long backlog holds is let go of in many turns.
#include <algorithm>

#include "node/queues/queue/dispatcher.h"

namespace warren::broker {

std::uint64_t Dispatcher::purge() {
  catch_up();
  if (resting_)
    for (const auto& [position, message] : resting_->messages)
      ready_.put_back(message.level, position);
  resting_.reset();
  const std::uint64_t removed = ready_.count();
  wants_pump_ = true;
  if (removed == 0) return 0;
  Tally logged = unacked_logged_;
  std::vector<Range> pieces;
  persistent_ = persistent_unacked_;
  for (const auto& [position, dying] : dying_) {
    pieces.push_back({position, position + 1});
    if (dying.held.logged) logged.add(1, dying.held.body_bytes);
    if (dying.held.persistent) persistent_.add(1, dying.held.body_bytes);
  }
  if (backlog_) {
    backlog_->each(0, ~Position{0}, [&](const Range& piece) { pieces.push_back(piece); });
    logged.add(backlog_->logged().count, backlog_->logged().bytes);
    persistent_.add(backlog_->persistent().count, backlog_->persistent().bytes);
  }
  for (const auto& [id, holder] : holders_)
    holder.held.each([&](const Held& held) {
      const Position p = held.position;
      pieces.push_back({p, p + 1});
    });
  std::sort(pieces.begin(), pieces.end(),
            [](const Range& a, const Range& b) { return a.first < b.first; });
  std::vector<Range> stay;
  for (const Range& piece : pieces) {
    if (stay.empty() || stay.back().end != piece.first) stay.push_back(piece);
    stay.back().end = piece.end;
  }
  ledger_.purge(stay, logged);
  if (!purged_) purged_ = std::make_unique<std::list<ReadyIndex>>();
  purged_->push_back(std::exchange(ready_, ReadyIndex(top_level_ + 1U, quorum_)));
  ready_bytes_ = 0;
  if (ledger_.log() != nullptr && !ledger_.is_copy()) let_go_of_purged(SIZE_MAX);
  return removed;
}

void Dispatcher::let_go_of_purged(std::size_t most) {
  for (; purged_ && !purged_->empty(); purged_->pop_front()) {
    ReadyIndex& index = purged_->front();
    while (!index.empty()) {
      if (most == 0) {
        wants_pump_ = true;
        return;
      }
      --most;
      const ReadyIndex::Head head = index.head();
      index.consume(head, ledger_.discard({head.first, head.end}, most) - head.first);
    }
  }
  purged_.reset();
}

void Ledger::purge(const std::vector<Range>& stay, const Tally& logged) {
  if (logged_.count == logged.count) return;
  if (!copy_) {
    // A journal holds more between them, which a recovery has dropped: discard() names what goes.
    removed_bytes_ += logged_.bytes - logged.bytes;
    logged_.bytes = logged.bytes;
    return;
  }
  flush_counted();
  flush_removed();
  std::vector<Range> purged;
  Position from = runs_.at(runs_.front_id()).first;
  for (const Range& range : stay) {
    if (from < range.first) purged.push_back({from, range.first});
    from = range.end;
  }
  if (from < next_) purged.push_back({from, next_});
  for (const Range& range : purged) repeats_.gone(range.first, range.end);
  std::string head =
      codec::encode_remove(codec::Gone::purged, logged_.bytes - logged.bytes, purged);
  log_bytes_ += head.size();
  last_index_ = log_->append_lazy(std::move(head));
  copy_->purged += logged_.count - logged.count;
  logged_ = logged;
}

Position Ledger::discard(Range range, std::size_t& left) {
  if (copy_ && !copy_->unlogged) return range.end;
  for (; range.first < range.end && left > 0; --left) {
    const std::uint64_t id = runs_.find(range.first, hint_);
    if (!runs_.valid(id) || runs_.at(id).first >= range.end) return range.end;
    hint_ = id;
    const Run& run = runs_.at(id);
    const Position first = std::max<Position>(range.first, run.first);
    range.first = std::min<Position>(range.end, run.end());
    if (!run.dead() && !(copy_ && run.logged())) gone(id, first, range.first - first, 0);
  }
  return range.first;
}

}  // namespace warren::broker

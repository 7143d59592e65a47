#include "node/queues/stream/lent_readers.h"

#include <algorithm>
#include <utility>

namespace warren::broker {

namespace {

constexpr Millis kBetweenNoticesMs = 100;
constexpr int kListenersTried = 16;

void send_loan_notice(const StreamReader& reader, const LoanNotice& notice) {
  reader.sink->on_notice(encode_loan_notice(notice));
}

}  // namespace

void LentReaders::on_report(HolderId holder, const LoanReport& report,
                            std::span<const Position> held) {
  counters_.deliver += report.deliver;
  counters_.deliver_no_ack += report.deliver_no_ack;
  counters_.ack += report.ack;
  if (report.kind == LoanReport::Kind::request) {
    const auto served = served_.all().find(holder);
    if (served != served_.all().end() && served->second.sink != nullptr) requested_.insert(holder);
    return;
  }
  const auto found = lent_.find(holder);
  if (found == lent_.end()) return;
  StreamReader& reader = found->second.reader;
  report.place.apply_to(reader);
  found->second.unacknowledged = report.unacknowledged;
  for (const Position position : held) reader.held.add(held_at(position));
  nodes_.at(reader.spec.node).listeners.insert(holder);
  if (report.kind != LoanReport::Kind::give_back) return;
  leave_node(reader.spec.node, holder);
  served_.add(std::move(reader));
  lent_.erase(found);
}

void LentReaders::resume(HolderId holder) {
  if (auto blocked = blocked_.extract(holder)) requested_.insert(std::move(blocked));
}

void LentReaders::lend(Position end) {
  if (requested_.empty()) return;
  for (const HolderId holder : std::exchange(requested_, {})) {
    if (!served_.all().at(holder).sink->can_take()) {
      blocked_.insert(holder);
      continue;
    }
    blocked_.erase(holder);
    StreamReader reader = served_.remove(holder);
    const LoanedPlace place = LoanedPlace::of(reader);
    send_loan_notice(reader, {end, false, place});
    place.apply_to(reader);
    ++nodes_[reader.spec.node].readers;
    const std::uint64_t unacknowledged = std::exchange(reader.held, {}).size();
    lent_.emplace(holder, Lent{std::move(reader), unacknowledged});
  }
  // A stream without readers caches no new chunk, and the new chunks must have no gap.
  if (served_.all().empty()) served_.cache().trim();
}

void LentReaders::notify(Position end, bool is_paused, Millis now) {
  due_ = 0;
  for (auto& [id, node] : nodes_) {
    if (node.told_paused == is_paused && node.told_end == end) continue;
    if (node.told_paused == is_paused && now < node.quiet_until) {
      due_ = due_ == 0 ? node.quiet_until : std::min(due_, node.quiet_until);
      continue;
    }
    // A listener lacks room only while the pipe is full, and is resumed afterwards.
    const auto last =
        std::ranges::next(node.listeners.begin(), kListenersTried, node.listeners.end());
    const auto listener = std::find_if(node.listeners.begin(), last, [this](HolderId holder) {
      return lent_.at(holder).reader.sink->can_take();
    });
    if (listener == last) continue;
    send_loan_notice(lent_.at(*listener).reader, {end, is_paused});
    node.told_end = end;
    node.told_paused = is_paused;
    node.quiet_until = now + kBetweenNoticesMs;
  }
}

void LentReaders::leave_node(std::uint64_t node, HolderId holder) {
  Node& left = nodes_.at(node);
  left.listeners.erase(holder);
  left.told_end = 0;  // The last notice may have been sent to this reader, and dropped with it.
  if (--left.readers == 0) nodes_.erase(node);
}

void LentReaders::release_range(HolderId first, HolderId end) {
  for (auto* holders : {&requested_, &blocked_})
    holders->erase(holders->lower_bound(first), holders->lower_bound(end));
  for (auto at = lent_.lower_bound(first); at != lent_.end() && at->first < end;
       at = lent_.erase(at))
    leave_node(at->second.reader.spec.node, at->first);
}

void LentReaders::cancel_all() {
  requested_.clear();
  blocked_.clear();
  nodes_.clear();
  for (const auto& [holder, lent] : std::exchange(lent_, {})) lent.reader.sink->cancelled();
}

}  // namespace warren::broker

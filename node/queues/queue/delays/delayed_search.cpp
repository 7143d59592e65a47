#include "node/queues/queue/delays/delayed_search.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/queue.h"

namespace warren::broker {

DelayedSearch::DelayedSearch(Request request)
    : request_(std::move(request)), unscanned_(request_.from) {
  id_hashes_.reserve(request_.ids.size());
  for (const std::string& id : request_.ids) id_hashes_.push_back(hash_of_message_id(id));
  std::ranges::sort(id_hashes_);
  if (!request_.is_only_first) return;
  candidates_.push_back({.place = request_.from});
  unscanned_.reset();
}

DelayedSearch::Step DelayedSearch::step(Queue& queue) {
  Step result = Step::waits;
  queue.browser().with_delay_schedule([&](DelaySchedule& schedule) { result = advance(schedule); });
  return result;
}

std::optional<DelayPlace> DelayedSearch::next() const {
  return candidates_.empty() ? unscanned_ : candidates_.front().place;
}

DelayedSearch::Step DelayedSearch::advance(DelaySchedule& schedule) {
  if (schedule.is_damaged()) return Step::damaged;
  if (!schedule.is_current()) return Step::waits;
  if (!std::exchange(outcome_.has_begun, true)) outcome_.total = schedule.index().size();
  if (candidates_.empty()) find_candidates(schedule.index());
  constexpr int kMessagesPerStep = 4;
  for (int n = 0; n < kMessagesPerStep && !candidates_.empty(); ++n) {
    if (outcome_.handled == request_.limit) return Step::done;
    if (!handle(schedule, candidates_.front().place)) {
      read_candidates(schedule);
      return Step::waits;
    }
    candidates_.pop_front();
  }
  return next() ? Step::more : Step::done;
}

void DelayedSearch::find_candidates(const DelayIndex& index) {
  constexpr std::size_t kScannedPerStep = 2048, kCandidates = 32;
  for (std::size_t scanned = 0; unscanned_ && scanned < kScannedPerStep;) {
    const auto entries = index.entries_from(*unscanned_);
    for (const DelayIndex::Entry& entry : entries) {
      if (!id_hashes_.empty() && !std::ranges::binary_search(id_hashes_, entry.id_hash)) continue;
      if (entry.place.position() >= request_.until) continue;
      if (candidates_.size() == kCandidates) {
        unscanned_ = entry.place;
        return;
      }
      candidates_.push_back(entry);
    }
    scanned += entries.size();
    unscanned_ = entries.empty() ? std::nullopt : std::optional(entries.back().place.successor());
  }
}

bool DelayedSearch::handle(DelaySchedule& schedule, DelayPlace place) {
  if (!schedule.index().contains(place)) return true;
  if (!request_.ids.empty() || request_.action == DelayedAction::list) {
    const std::optional<MessageView> message = schedule.open(place.position());
    if (!message) return false;
    if (!request_.ids.empty()) {
      std::string id = message_id_of(*message);
      if (!request_.ids.contains(id)) return true;
      outcome_.found_ids.insert(std::move(id));
    }
    if (request_.action == DelayedAction::list) request_.show(place, *message);
  }
  bool in_time = true;
  if (request_.action == DelayedAction::cancel) in_time = schedule.cancel(place);
  if (request_.action == DelayedAction::release) in_time = schedule.release(place);
  ++(in_time ? outcome_.handled : outcome_.too_late);
  return true;
}

void DelayedSearch::read_candidates(DelaySchedule& schedule) const {
  constexpr std::size_t kReadAheadBytes = 1 << 20;
  std::size_t bytes = 0;
  std::uint64_t left = request_.limit - outcome_.handled;
  for (const DelayIndex::Entry& entry : candidates_) {
    bytes += entry.body_bytes;
    if (bytes > kReadAheadBytes || left-- == 0) return;
    if (schedule.index().contains(entry.place)) schedule.read_ahead(entry.place.position());
  }
}

}  // namespace warren::broker

#include "node/migration/streams/early_echoes.h"

#include <algorithm>
#include <utility>

namespace warren::migration {

bool EchoNotes::Outcome::matches(const broker::FollowState& state) const {
  return old_next == state.old_next && old_ms == state.old_ms &&
         first_outgoing == state.first_outgoing;
}

std::size_t EchoNotes::range_count() const {
  std::size_t count = 0;
  for (const Outcome& outcome : outcomes) count += outcome.echoed.size();
  return count;
}

void EarlyEchoes::note_request(const broker::FollowState& state) {
  if (found_.empty()) return;
  auto& outcomes = notes_.outcomes;
  if (std::ranges::any_of(outcomes, [&](const auto& one) { return one.matches(state); })) return;
  // The first outcome stays, because it is usually the stored one.
  if (outcomes.size() == EchoNotes::kOutcomesMax) outcomes.erase(outcomes.begin() + 1);
  outcomes.push_back({state.old_next, state.old_ms, state.first_outgoing});
  auto& echoed = outcomes.back().echoed;
  for (const std::uint64_t number : found_) {
    if (echoed.empty() || echoed.back().end != number) echoed.push_back({number, number});
    ++echoed.back().end;
  }
}

void EarlyEchoes::note_stored(const broker::FollowState& state) {
  std::erase_if(notes_.outcomes, [&](const EchoNotes::Outcome& outcome) {
    return outcome.old_next < state.old_next || outcome.first_outgoing < state.first_outgoing;
  });
}

void EarlyEchoes::restore(const broker::FollowState& state, const std::deque<Outgoing>& outgoing) {
  for (const EchoNotes::Outcome& outcome : notes_.outcomes) {
    if (!outcome.matches(state)) continue;
    for (const auto& [first, end] : outcome.echoed)
      for (auto message = std::ranges::lower_bound(outgoing, first, {}, &Outgoing::number);
           message != outgoing.end() && message->number < end; ++message)
        found_.insert(found_.end(), message->number);
  }
}

void EarlyEchoes::note_batch(const Outgoing& last) {
  unindexed_to_ = notes_.offered_through = std::max(notes_.offered_through, last.number);
  numbers_by_hash_.clear();
}

const Outgoing* EarlyEchoes::find(const std::deque<Outgoing>& outgoing, std::string_view entry,
                                  const IsSent& is_sent) {
  constexpr std::hash<std::string_view> kHash;
  const auto batch_end =
      std::ranges::upper_bound(outgoing, std::exchange(unindexed_to_, 0), {}, &Outgoing::number);
  for (auto message = outgoing.begin(); message != batch_end; ++message)
    if (!has(*message)) numbers_by_hash_.emplace(kHash(message->entry), message->number);

  const std::size_t hash = kHash(entry);
  auto candidate = numbers_by_hash_.lower_bound(hash);
  while (candidate != numbers_by_hash_.end() && candidate->first == hash) {
    const std::uint64_t number = candidate->second;
    const auto message = std::ranges::lower_bound(outgoing, number, {}, &Outgoing::number);
    const bool waits = message != outgoing.end() && message->number == number;
    if (waits && (message->entry != entry || !is_sent(*message))) return nullptr;
    candidate = numbers_by_hash_.erase(candidate);
    if (!waits) continue;
    found_.insert(number);
    return &*message;
  }
  return nullptr;
}

}  // namespace warren::migration

#include "node/migration/streams/early_echoes.h"

#include <algorithm>
#include <utility>

namespace warren::migration {

void EarlyEchoes::note_batch(const Outgoing& last) {
  unindexed_to_ = last.number;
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

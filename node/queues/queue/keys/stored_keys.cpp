#include "node/queues/queue/keys/stored_keys.h"

#include <utility>

#include "node/queues/queue/keys/message_groups.h"

namespace warren::broker {

/// The lists only save time, so they leave most of the account to the look-aheads.
std::string keys_to_store(QueueState& state, const Block& block,
                          std::span<const RecordRef> records) {
  const auto& grouping = state.settings->grouping;
  if (!grouping || !state.logs_marks()) return {};
  if (state.groups) state.groups->stored_keys().update_charge();
  const MemoryAccount* const account = state.host.message_groups_account();
  if (account != nullptr &&
      (account->is_short() || state.ledger.runs().key_bytes() > account->room() / 4))
    return {};
  return KeyList::encode(grouping->by, block, records);
}

std::optional<KeySchedule::Message> StoredKeys::find(const Run& run, Position p) {
  if (run.key_bytes() == 0) return std::nullopt;
  if (std::exchange(list_first_, Position{run.first}) != run.first) {
    list_ = KeyList::decode(run.extra->keys, by_, run.count);
    list_bytes_ = list_.memory_bytes();
  }
  if (list_.empty()) return std::nullopt;
  const auto ordinal = static_cast<std::uint32_t>(p - run.first);
  const auto [key, arrived_ms] = list_.at(ordinal);
  return KeySchedule::Message{p, key, state_.level_at(run, p), arrived_ms};
}

void StoredKeys::update_charge() {
  if (MemoryAccount* const account = state_.host.message_groups_account())
    charge_.set(*account, state_.ledger.runs().key_bytes() + list_bytes_);
}

}  // namespace warren::broker

#pragma once
// Decides which runs store a KeyList, and finds keys in those lists. Pure. Owned by a queue's
// MessageGroups.

#include <cstddef>
#include <optional>
#include <span>
#include <string>

#include "base/memory/memory_account.h"
#include "node/queues/queue/keys/key_list.h"
#include "node/queues/queue/keys/key_schedule.h"
#include "node/queues/queue/queue_state.h"

namespace warren::broker {

/// The encoded KeyList for records that are about to be logged as one run. It is empty if the queue
/// has no message groups, a copy could not read it, or memory is short.
std::string keys_to_store(QueueState& state, const Block& block,
                          std::span<const RecordRef> records);

class StoredKeys {
 public:
  StoredKeys(QueueState& state, const GroupBy& by) : state_(state), by_(by) {}

  /// Returns nothing if the run has no list for this grouping. The key lasts until the next call.
  std::optional<KeySchedule::Message> find(const Run& run, Position p);
  /// Charges the lists of all runs to the node's account for message groups.
  void update_charge();

 private:
  QueueState& state_;
  const GroupBy& by_;
  KeyList list_;
  Position list_first_{0};  ///< of the run whose list is decoded
  std::size_t list_bytes_{0};
  MemoryCharge charge_;
};

}  // namespace warren::broker

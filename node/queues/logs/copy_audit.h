#pragma once
// Compares the state of this node's copies with that of the other copies of their queues, at the
// same log index. Each node judges only its own copies. Pure: the owner carries the digests between
// the nodes. Owner: the broker's thread, outside the replica's turn.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/replica/replica_node.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/logs/state_digest.h"
#include "node/queues/queue/large_records.h"

namespace warren::queue_logs {

/// The digest of the applied state. There is none in the middle of a record.
StateDigest current_digest(const raft::Core& core, CopyMachine& machine);

/// Returns the digests that a replica offers for comparison: of its current state and of some
/// earlier indexes. Busy replicas are never at the same index, but they have one of the earlier
/// indexes in common.
std::vector<StateDigest> digests_of(const raft::Core& core, CopyMachine& machine);

enum class CopyVerdict : std::uint8_t {
  unknown,    ///< No other copy has offered a digest at the same index.
  agrees,     ///< It equals the majority, or all that could be compared.
  undecided,  ///< It differs from another copy, and neither side is a majority.
  outvoted,   ///< A majority of the queue's copies agree with each other, and not with this one.
};

/// `others` has one element for each other copy that answered; the queue has `copies` in all.
CopyVerdict judge_copy(const std::vector<StateDigest>& own,
                       const std::vector<std::vector<StateDigest>>& others, std::size_t copies);

// ---- the content of messages

/// Whether a log entry of a queue or a stream brings new messages.
bool adds_messages(const raft::Slice& entry);

/// Larger entries are read on another thread, because they would hold up the event loop.
inline constexpr std::size_t kSmallEntryBytesMax = std::size_t{1} << 20;

/// How much one request may still read.
struct ContentBudget {
  std::size_t entries{256};
  std::size_t bytes{std::size_t{256} << 10};
  bool is_spent() const { return entries == 0 || bytes == 0; }
  /// Deducts the entry with this content_digest().
  void spend_on(std::uint64_t digest);
};

/// Returns at most `most` entries with live messages after those that are compared, in the order
/// of their messages. A large entry is returned alone.
std::vector<ContentCursor> entries_to_compare(CopyMachine& copy, std::size_t most);

bool is_applied(const replica::ReplicaNode& replica, metadata::QueueUid uid, raft::Index index);

/// Returns a digest of all bytes of the entry, or nothing until the loader has read it. The digest
/// is 0 for an entry that the copy has not applied, has dropped, or cannot read.
std::optional<std::uint64_t> content_digest(const replica::ReplicaNode& replica,
                                            metadata::QueueUid uid, raft::Index index,
                                            replica::EntryLoader& loader);

/// The digest of the record that ends in the entry `index`, with all its pieces. It equals that of
/// content_digest() for a record of one entry, and is 0 if `fetch` fails. Any thread may call it.
std::uint64_t record_digest(raft::Index index, const broker::FetchEntry& fetch);

struct ContentVerdict {
  std::size_t equal{0};                    ///< the number of leading entries that agree
  CopyVerdict next{CopyVerdict::unknown};  ///< the verdict on the entry after those
};
/// The arguments are as for judge_copy, but are results of content_digest() for the same indexes.
ContentVerdict judge_contents(const std::vector<std::uint64_t>& own,
                              const std::vector<std::vector<std::uint64_t>>& others,
                              std::size_t copies);

}  // namespace warren::queue_logs

#pragma once
// The first piece of a partial snapshot. It lists the live entries that the snapshot leaves out,
// and lets the receiver prove that it has them. The functions may run on any thread.

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "base/index_set.h"
#include "cluster/replica/records.h"

namespace warren::replica {

/// No log reaches this index, so an offer with it only asks where the receiver's log ends.
inline constexpr raft::Index kUnknownEnd = std::numeric_limits<raft::Index>::max();
/// A receiver declines a partial snapshot by setting this bit in raft::SnapshotReply::next. The
/// other bits are the highest index that the next offer may leave out.
inline constexpr std::uint64_t kSnapshotDeclined = 1ULL << 63;

struct SnapshotOffer {
  /// The last entry that is left out. Two logs that agree in this entry agree in all earlier ones.
  raft::Index index{kUnknownEnd};
  raft::Term term{0};
  /// The CRC-32C of that entry's body. After a forced start, two logs may have used the same term.
  std::uint32_t checksum{0};
  IndexSet omitted{};
};

bool is_offer(std::string_view piece);
std::string encode_offer(SnapshotOffer offer);
/// Returns nothing if the piece is malformed.
std::optional<SnapshotOffer> decode_offer(std::string_view piece);

/// Makes the offer to leave out the live entries up to `held_to`.
/// Requires: there is such an entry. Errors: io.
Result<SnapshotPiece> read_offer(const storage::Store& store, storage::GroupUid uid,
                                 raft::Index bare_to, const LiveEntries& live, raft::Index held_to);

/// Whether a copy has all entries that the offer leaves out. `live` belongs to the checkpoint of
/// `record`. Requires: the copy's log is durable up to `offer.index`.
bool has_omitted_entries(const storage::Store& store, const GroupRecord& record,
                         const LiveEntries& live, const SnapshotOffer& offer);

}  // namespace warren::replica

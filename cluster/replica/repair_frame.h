#pragma once
// The frames with which a damaged copy asks the other copies of its group for help. They travel
// beside the frames of frame.h, and begin with other bytes.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "cluster/raft/types.h"
#include "storage/api/store.h"

namespace warren::replica {

inline constexpr std::size_t kRepairIndexesMax = 64;

/// An anchor proves the identity of unreadable entries whose terms are unknown. It is a readable
/// entry behind them: two logs that have the same term at one index are identical up to that index
/// (Raft paper, 5.3).
///
/// An EntryRequest names its anchor as the first index, with kAnchorBit set. The answer begins with
/// that index and an entry that holds only the anchor's term, and all its other entries come from
/// the log that has the anchor.
inline constexpr raft::Index kAnchorBit = raft::Index{1} << 63U;

constexpr bool is_anchor(raft::Index index) { return (index & kAnchorBit) != 0; }

/// Asks for entries that the sender cannot read.
struct EntryRequest {
  std::vector<raft::Index> indexes;
};

struct EntryCopy {
  raft::Index index{0};
  std::optional<raft::Entry> entry;  ///< nothing: the sender has no readable entry there
  bool committed{false};             ///< as far as the sender knows
};
/// May answer only the first indexes of a request.
struct EntryAnswer {
  std::vector<EntryCopy> copies;
};

/// Announces that the sender will discard its log if the receiver can fill a new one.
struct RebuildRequest {};

struct RebuildAnswer {
  bool leads{false};
  bool votes{false};  ///< the sender has a working copy that could be elected
  bool knows_leader{false};
  raft::LogEnd end;  ///< of the part of its log that is on disc
};

struct RepairFrame {
  std::uint64_t cluster{0};
  raft::NodeId to{};
  storage::GroupUid group{0};
  std::variant<EntryRequest, EntryAnswer, RebuildRequest, RebuildAnswer> payload;
};

bool is_repair_frame(std::string_view bytes);
std::string encode_repair_frame(const RepairFrame& frame);
/// Bodies point into `bytes`. Errors: corruption, unsupported. Safe on any bytes.
Result<RepairFrame> decode_repair_frame(const std::shared_ptr<const std::string>& bytes);

}  // namespace warren::replica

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

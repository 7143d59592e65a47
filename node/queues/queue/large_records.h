#pragma once
// A record that is larger than one entry of a group may be goes as several entries: pieces, and the
// last one, which says how many came before it. Pure.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/block.h"
#include "base/lazy_container.h"
#include "base/result.h"
#include "cluster/replica/state_machine.h"

namespace warren::broker {

/// Bytes of a piece.
inline constexpr std::size_t kPieceBytes = std::size_t{8} << 20;

/// The entries of the record `head` + `tail`, in order; one where it is small. `block`: where the
/// tail is; when it holds little else, the entry is a part of it and not a copy.
std::vector<raft::Slice> entries_of(std::string head, std::string_view tail = {},
                                    const BlockRef& block = {});

using FetchEntry = std::function<Result<raft::Slice>(raft::Index)>;
/// The record whose last entry this is. Errors: corruption, and those of `fetch`.
Result<raft::Slice> whole_record(raft::Index index, raft::Slice last, const FetchEntry& fetch);

/// What a copy knows of records in several entries. Owner: the copy's machine.
/// Invariant: for each such record that may be live, how many entries belong to it.
class LargeRecords {
 public:
  /// The next entry of the log. The whole record, or nothing while more of it is to come.
  /// Errors: corruption.
  Result<std::optional<raft::Slice>> take(raft::Index index, const raft::Slice& entry);
  /// Forgets those that are not among `live` (ascending).
  void keep(const std::vector<raft::Index>& live);
  /// `live` with the other entries of its records.
  std::vector<raft::Index> with_pieces(std::vector<raft::Index> live) const;

  bool empty() const { return pieces_.empty() && open_.empty(); }
  /// The row of a checkpoint.
  static constexpr std::string_view kKey = "l";
  std::string encode() const;
  /// Errors: corruption, and those of `fetch`.
  Result<void> restore(std::string_view row, const FetchEntry& fetch);

 private:
  LazyContainer<std::map<raft::Index, std::uint64_t>>
      pieces_;  ///< entries before the last one, by its index
  LazyContainer<std::vector<std::pair<raft::Index, raft::Slice>>>
      open_;  ///< of a record that is not whole
};

}  // namespace warren::broker

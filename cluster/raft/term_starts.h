#pragma once
// The indexes at which the newest terms of a log begin. They are stored apart from the log, so that
// a copy can tell the term of an entry that it cannot read, and fetch exactly that entry.
// Source: R. Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018.

#include <cstddef>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "cluster/raft/types.h"

namespace warren::raft {

/// If the entries that a log still needs have more terms, the oldest terms are forgotten.
inline constexpr std::size_t kTermStartsMax = 16;

/// Invariant: the term of each entry from the first start to the end of the log is known. An object
/// that is not empty must therefore be told of every change of its log.
class TermStarts {
 public:
  bool empty() const { return starts_.empty(); }
  /// Nothing if the entry lies before the first start. Requires: the log has that index.
  std::optional<Term> term_at(Index index) const;

  /// Notes the new last entry of the log.
  void append(Index index, Term term);
  /// Notes that the entry at `from` and all later ones were removed.
  void truncate(Index from);
  /// Forgets the terms that have no entry behind the index `base`, except the newest one.
  void compact(Index base);

  void encode(ByteWriter& out) const;
  /// Nothing if the bytes are malformed.
  static std::optional<TermStarts> decode(ByteReader& in);

  bool operator==(const TermStarts&) const = default;

 private:
  struct Start {
    Index index{0};
    Term term{0};
    bool operator==(const Start&) const = default;
  };

  std::vector<Start> starts_;  ///< ascending
};

}  // namespace warren::raft

#pragma once
// The totals of the queues as each leader has stored them in the catalogue. Pure.

#include <cstdint>
#include <functional>
#include <vector>

#include "node/migration/core/part.h"

namespace warren::migration {

inline constexpr std::string_view kTotalsNote = "queues.";

/// Each leader has its own source for loads and its own note. A deposed leader can therefore
/// overwrite neither the positions nor the totals of its successor. A leader that moves no message
/// leaves no note.
class StoredTotals {
 public:
  explicit StoredTotals(Env& env);

  std::uint64_t source() const { return source_; }
  /// Reads the notes of the other leaders again.
  void refresh();
  const std::vector<std::uint64_t>& other_sources() const { return other_sources_; }
  const Counts& of_others() const { return of_others_; }

  bool is_storing() const { return storing_; }
  /// Calls `stored` on success, at once if nothing has changed. Requires: !is_storing().
  void store(const Counts& own, const std::function<void()>& stored);

 private:
  Env& env_;
  const std::uint64_t source_;
  std::vector<std::uint64_t> other_sources_;
  Counts of_others_;
  json::object note_;  ///< empty while the outcome of a proposal is unknown
  bool storing_{false};
  Lifetime lifetime_;
};

}  // namespace warren::migration

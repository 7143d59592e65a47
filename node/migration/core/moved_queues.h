#pragma once
// The queues that a gradual migration does not keep on the old broker. Pure.

#include <array>
#include <bitset>
#include <cstdint>
#include <set>
#include <string_view>

#include "node/migration/core/estate.h"

namespace warren::migration {

inline constexpr std::string_view kMovedNote = "moved.";

/// Only hashes of the names are stored. They are spread over several notes, so that a change
/// rewrites few of them.
class MovedQueues {
 public:
  enum class Reason : std::uint8_t { used_here, named_by_operator };

  explicit MovedQueues(Env& env);

  bool contains(const ObjectName& queue) const;
  void add(const ObjectName& queue, Reason reason);
  void remove(const ObjectName& queue, Reason reason);
  void clear();

  /// Stores some of the changes. A failed attempt is repeated by a later call.
  void store();
  bool is_stored() const { return changed_.none() && !is_storing_; }

 private:
  static constexpr std::size_t kNotes = 64;

  Env& env_;
  std::array<std::set<std::uint64_t>, kNotes> keys_;
  std::bitset<kNotes> changed_;
  std::size_t cursor_{0};
  bool is_storing_{false};
  Lifetime lifetime_;
};

}  // namespace warren::migration

#pragma once
// Members that lost entries which they had acknowledged (replica::LostEntries,
// membership::SyncedMarks). The leader of the metadata has them join again as new members, one
// at a time.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "cluster/lifecycle/roster.h"
#include "cluster/membership/synced_marks.h"

namespace warren::lifecycle {

/// Starts the broker after the node itself has stopped it, and logs a failure.
void start_broker_again(Host& host);

class LostMembers {
 public:
  LostMembers(Host& host, Roster& roster, const membership::SyncedMarks& marks)
      : host_(host), env_(host.env()), roster_(roster), marks_(marks) {}

  /// Call on every tick.
  void tick();
  /// The members that this node has found to have lost entries.
  std::vector<std::uint64_t> lost_here() const;
  /// Begins to replace this node by a new member, which gets all data from the others. Errors:
  /// conflict or unavailable, with the obstacle.
  Result<void> come_back_as_new();

 private:
  /// Errors: unavailable, while this node's copies may list outdated voters.
  Result<void> check_refilled(const Member& app);

  Host& host_;
  membership::OperationsEnv& env_;
  Roster& roster_;
  const membership::SyncedMarks& marks_;
  Millis look_at_{0};
  Millis rejoin_not_before_{0};
  int leaderless_refusals_{0};
  std::size_t turn_{0};
  std::map<std::string, std::string> said_;  ///< the outcome that was logged last, by node
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::lifecycle

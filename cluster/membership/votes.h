#pragma once
// Decides which members of a Raft group give up their votes, and when. A node that shuts down
// cleanly first hands over its vote through an ordinary membership change, so that the remaining
// voters form a majority. The same rules apply to the metadata group and to queue groups. Pure.

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "cluster/membership/standing.h"
#include "cluster/raft/config.h"

namespace warren::membership {

/// What a member's standing means for one group. Only look_at() fills it.
struct Reachability {
  bool connected{false};  ///< its vote would count now
  bool caught_up{false};  ///< holds (nearly) everything that is committed
  bool rests{false};      ///< stopping or in maintenance, so it needs no vote
  bool returns{false};    ///< its vote would not count yet, but it runs and is worth waiting for

  bool is_expected() const { return connected || returns; }
};
using Look = std::function<Reachability(raft::NodeId)>;

enum class GroupKind : std::uint8_t { metadata, queue };

/// Applies the standings to a group. Only a leader can supply `is_caught_up`; without it, no member
/// has caught up. Requires: `standings` outlives the result.
Look look_at(const Standings& standings, GroupKind kind,
             std::function<bool(raft::NodeId)> is_caught_up = {});

/// Whether the group can continue without `leaving`: either `leaving` has no vote, or a majority of
/// the other voters is connected.
bool goes_on_without(const raft::Config& current, raft::NodeId leaving, const Look& look);

/// Whether the voters have a connected majority now but would lose it without `leaving`. `self`
/// counts as connected.
bool would_stop(const std::vector<raft::NodeId>& voters, raft::NodeId leaving, raft::NodeId self,
                const Look& look);

/// Returns a membership in which just enough voters have become learners that the remaining voters
/// keep a majority once the resting nodes have stopped. Returns nothing if they have a majority
/// anyway, if no node rests, or if no node remains. The number of voters is kept odd if possible:
/// after a stop of all nodes any majority of them can then resume, whereas one voter fewer would
/// require a particular half.
std::optional<raft::Config> hand_over_step(const raft::Config& current, raft::NodeId self,
                                           const Look& look);

/// Whether the resting node `self` still holds a vote that the remaining nodes need. Also true
/// while one of them is about to get its own vote back. `changing` means that the newest membership
/// is not known to be committed.
bool has_to_give(const raft::Config& current, bool changing, raft::NodeId self, const Look& look);

/// The membership in which the voter `node` is a learner.
raft::Config without_vote(const raft::Config& current, raft::NodeId node);

}  // namespace warren::membership

#pragma once
// Who may give up its vote in a consensus group, and when. A node that stops in order hands its
// vote over first, as a change of the membership that a majority agrees on: those who stay are the
// majority then. Pure; the same for the metadata and for every queue's group.

#include <functional>
#include <optional>
#include <vector>

#include "cluster/raft/config.h"

namespace warren::membership {

/// What the leader knows of a member.
struct Reachability {
  bool connected{false};
  bool caught_up{false};  ///< holds (nearly) everything that is committed
  bool rests{false};      ///< it stops or is in maintenance: it needs no vote
};
using Look = std::function<Reachability(raft::NodeId)>;

/// `leaving` has no vote, or those of the other voters that are connected are a majority of them.
bool goes_on_without(const raft::Config& current, raft::NodeId leaving, const Look& look);

/// Have the voters a connected majority now, and none any more without `leaving`? `self` is
/// connected to itself.
bool would_stop(const std::vector<raft::NodeId>& voters, raft::NodeId leaving, raft::NodeId self,
                const Look& look);

/// The membership without as many voters as must go, so that those who stay are a majority when the
/// resting ones have gone. Nothing when they are one anyway, when nobody rests and when nobody
/// stays. A node without a vote still listens. An odd number of voters is kept if possible: any
/// majority of them may come back after a stop of all, with one less a certain half is needed.
std::optional<raft::Config> hand_over_step(const raft::Config& current, raft::NodeId self,
                                           const Look& look);

/// Does `self`, which rests, still have a vote that those who stay need? Also while one of them is
/// about to get its own back. `changing`: the newest
/// membership is not known to be committed.
bool has_to_give(const raft::Config& current, bool changing, raft::NodeId self, const Look& look);

}  // namespace warren::membership

#pragma once
// Chooses the single active consumer of each group of the stream protocol, on the stream's leader.
// Owner: a StreamQueue.

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "base/clock.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// A member keeps its RoleNotices until it has stepped down, so a new leader learns from the nodes
/// which member is active.
/// Invariant: a member is told "active" only while no other member of its group holds a notice.
class ConsumerGroups {
 public:
  /// Requires: spec.group is set.
  void join(const ConsumerSpec& spec, ConsumerSink& sink);
  /// The holder has this notice from a former leader, and will join again.
  void inherit(HolderId holder, Position notice, Millis now);
  void step_down(HolderId holder, std::span<const Position> notices);
  void release_range(HolderId first, HolderId end);
  void cancel_all();

  /// Keeps the places of the active members in [first, end) vacant while a node is awaited. Returns
  /// false if there is no such member.
  bool keep_places(HolderId first, HolderId end);
  /// The silent node may have active members until this steady time.
  void await_node(std::uint64_t node, Millis until) { silent_nodes_[node] = until; }
  bool awaits(std::uint64_t node, Millis now) const;
  void stop_awaiting(std::uint64_t node) { silent_nodes_.erase(node); }

  bool has_work() const { return !changed_.empty(); }
  /// The steady time at which a wait of pump() ends. It is not after `now` if there is none.
  Millis next_due(Millis now) const;
  void pump(Millis now, Millis wall_ms);

 private:
  struct Member {
    ConsumerSink* sink{nullptr};  ///< null until it has joined this leader
    std::string group;
    std::int64_t joined_ms{0};
    std::int64_t partition{-1};
    std::set<Position> notices;
    bool may_be_active{false};  ///< it joined a former leader, and its node was not heard in time
    bool told_inactive{false};
  };
  using Order = std::set<std::pair<std::int64_t, HolderId>>;

  HolderId choose(const Order& group) const;
  /// Returns false if a notice could not be sent yet.
  bool settle_roles(const Order& group, Millis wall_ms);
  bool notify(HolderId holder, bool active, Millis wall_ms);

  std::map<HolderId, Member> members_;
  std::map<std::string, Order> groups_;
  std::set<std::string> changed_;
  std::set<HolderId> awaited_;  ///< they hold notices, and their groups are not known yet
  std::map<std::uint64_t, Millis> silent_nodes_;
  std::set<std::string> kept_;  ///< the groups whose active member may be on one of those nodes
  Millis waits_until_{0};
  Position last_notice_{0};
};

}  // namespace warren::broker

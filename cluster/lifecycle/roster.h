#pragma once
// The members as this node knows them. The roster keeps the streams and the state file in step with
// the catalogue, and describes this node to others.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/lifecycle/host.h"
#include "cluster/membership/leader_search.h"
#include "cluster/membership/node_view.h"

namespace warren::lifecycle {

class Roster {
 public:
  explicit Roster(Host& host) : host_(host), env_(host.env()), search_(host.operations()) {}

  /// The catalogue's members, or those of the state file while the app is stopped.
  std::vector<metadata::MemberDef> members() const;
  std::vector<std::string> other_names() const;
  membership::FlagView flags() const;
  /// As membership::heard_leader. Nothing while this node does not expect to hear another.
  std::optional<std::uint64_t> heard_leader() const;
  /// The answer to `cluster_probe`, without the report of the metadata's copy.
  membership::NodeView view(bool is_booting) const;

  /// Call when the app has started.
  void introduce();
  /// Call when the catalogue's members or the cluster's name have changed.
  void members_changed();
  /// Call at least once a second while the store is open.
  void tick();
  /// A node of this cluster that is not listed here has tried to connect.
  void heard_from(const std::string& stranger) { search_.heard_from(stranger); }
  void app_started() { started_ = true; }
  void app_stopped();

 private:
  void remember_members();
  void search_leader();

  Host& host_;
  membership::OperationsEnv& env_;
  membership::LeaderSearch search_;
  bool started_{false};
  bool lingering_{false};  ///< A member is off the list, but the metadata group still counts it.
};

}  // namespace warren::lifecycle

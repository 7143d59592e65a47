#pragma once
// Finds out whether this node's cluster was founded beside an older one. A founder cannot tell a
// first installation from an outage of all its peers, so the members keep asking the peers that
// were silent. A node that meets the older cluster stops serving and keeps its data. Pure.

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "cluster/membership/operations.h"

namespace warren::membership {

/// An argument of `cluster_probe`. It keeps two watches from asking each other without end.
inline constexpr const char* kFromWatch = "from_watch";

enum class PeerCluster : std::uint8_t {
  none_or_ours,
  separate,  ///< another cluster, to which this one does not give way
  older,
};

/// A cluster is older if it lists an earlier node under this node's name. The cluster of a peer
/// that was silent at the founding is also older if it has several members and was founded first.
/// A single node does not count, because a package starts every new host as a cluster of one.
PeerCluster judge_peer(const LocalState& self, const std::string& self_name,
                       const std::string& peer_name, const NodeView& peer);

/// Owner: the node's loop.
class OlderClusterWatch {
 public:
  struct Links {
    OperationsEnv& env;
    const Operations& operations;
    /// Changes the state at once, and writes it without waiting for the disc.
    std::function<void(LocalState)> save;
    /// Stops the broker if it serves, and begins another start.
    std::function<void()> restart;
  };

  OlderClusterWatch(Links links, Millis probe_ms) : links_(std::move(links)), probe_ms_(probe_ms) {}

  /// Asks the silent peers once, and then waits for as long as an older cluster is known.
  /// Errors: unavailable, if the wait is interrupted.
  void before_start(const Done& done);
  /// Call at least once a second while the broker runs.
  void tick(Millis now);
  /// A node has asked for this node's view, as every member does before it starts. It is asked in
  /// return, also if discovery has never named it.
  void on_asked_by(const std::string& name);

 private:
  std::set<std::string> names_to_ask() const;
  /// `done` receives the nodes that have answered as members of an older cluster.
  void ask(const std::set<std::string>& names,
           const std::function<void(const std::set<std::string>&)>& done);
  void take_answer(const std::string& name, const NodeView& view, PeerCluster verdict);
  void drop_members_from_unheard();
  void obey_force_boot(bool older_node_answers);

  Links links_;
  Millis probe_ms_;
  std::set<std::string> callers_;  ///< have asked this node, and have not answered it yet
  Millis next_round_{0};
  std::uint64_t rounds_{0};
  bool asking_{false};
};

}  // namespace warren::membership

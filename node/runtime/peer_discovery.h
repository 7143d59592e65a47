#pragma once
// Finds the nodes of the cluster: in the configuration, in DNS, through Kubernetes or from an
// operator's program. Look-ups block, so they run on other threads. cluster/membership/discovery.h
// decides what the names mean.

#include <memory>
#include <optional>
#include <string>

#include "cluster/membership/operations.h"
#include "cluster/transport/auth/refusal_log.h"
#include "cluster/transport/sockets/resolver.h"

namespace warren::server {

class Node;

/// Owner: the cluster service, on the loop's thread.
class PeerDiscovery {
 public:
  PeerDiscovery(Node& node, membership::OperationsEnv& env, membership::Operations& operations);

  /// Founds a cluster or joins that of the peers. A node that is a member already waits here while
  /// it knows of an older cluster.
  void form(membership::Done done);
  /// Another node has asked for this node's view.
  void on_asked_by(const std::string& name);
  /// Reports the nodes that the configured backend finds now.
  void discover(const membership::PeerSource::Found& found);
  /// The same for the removal of members, which must not rest on a guessed or incomplete list.
  void list_members(const membership::PeerSource::Found& found);

 private:
  /// The source of a backend whose list grows while the nodes start, or nothing for a fixed list.
  std::optional<membership::PeerSource> growing_peers();
  void look_up_hosts(bool needs_all, const membership::PeerSource::Found& found);
  void ask_program(const membership::PeerSource::Found& found);
  void tell_pod_event(std::string message, bool warning);
  bool news_of_round(const std::string& text);

  Node& node_;
  membership::OperationsEnv& env_;
  membership::Operations& operations_;
  transport::Workers workers_;
  transport::RefusalLog rounds_told_;  ///< keeps each round from logging the same warning again
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::server

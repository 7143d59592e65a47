#pragma once
// One simulated cluster: its nodes, the network between them, and its catalogue.

#include <deque>
#include <string>
#include <vector>

#include "tests/simulation/standby/cluster_node.h"
#include "tests/simulation/world/lanes.h"

namespace warren::simulation::sites {

class Site {
 public:
  Site(World& in, std::string called, int size);
  ~Site();
  Site(const Site&) = delete;
  Site& operator=(const Site&) = delete;

  /// The catalogue as every node will come to know it.
  const metadata::Catalogue& catalogue() const { return catalogue_; }
  const metadata::SiteDef& role() const { return catalogue_.cluster().site; }
  /// Commits an operator's change at once.
  void commit(metadata::Command command);
  void propose(ClusterNode& node, std::vector<metadata::Command> commands, Proposed done);
  std::size_t changes() const { return changes_.size(); }
  void apply_changes(ClusterNode& node, std::size_t until);

  bool reaches(const ClusterNode& from, const ClusterNode& to) const;
  bool has_majority(const ClusterNode& node) const;
  /// The node that believes that it leads the metadata, or null.
  ClusterNode* leader() const { return leader_ != nullptr && leader_->up() ? leader_ : nullptr; }
  std::vector<std::string> addresses() const;
  void start_all();
  void stop_all();

  World& world;
  const std::string name;
  std::deque<ClusterNode> nodes;
  Network network;
  Lanes lanes;
  /// Called when a node that starts has its broker, but no catalogue yet. It may be empty.
  std::function<void(ClusterNode&)> on_start;
  /// Called while the process of a node that stops still exists. It may be empty.
  std::function<void(ClusterNode&, bool silent)> on_stop;
  bool defers_slices{false};  ///< sessions rely on sliced work coming between turns
  Site* other{nullptr};
  bool link_is_cut{false};  ///< nothing from the other cluster arrives
  bool can_dial{true};      ///< the names of the other cluster's nodes resolve
  Micros link_delay{10'000};
  bool offers_read_ahead{true};                ///< false imitates a primary of an earlier version
  std::uint64_t short_slice_percent{25};       ///< of the reads, which end after a few messages
  std::size_t reads_ahead{0};                  ///< requests that this cluster has received
  std::size_t bytes_read{0}, bytes_loaded{0};  ///< of slices

 private:
  struct Change {
    std::vector<metadata::Command> commands;
    const ClusterNode* proposer{nullptr};
    std::uint64_t life{0};
    Proposed done{};
  };

  ClusterNode& at(int slot) { return nodes[static_cast<std::size_t>(slot)]; }
  Lanes::Events lane_events();
  void append(Change change);
  void tell(ClusterNode& node);
  void elect();

  metadata::Catalogue catalogue_;
  std::deque<Change> changes_;
  ClusterNode* leader_{nullptr};
};

}  // namespace warren::simulation::sites

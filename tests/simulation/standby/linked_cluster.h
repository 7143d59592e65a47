#pragma once
// A cluster whose nodes run the standby link, and its end of the network between the two sites.

#include <cstdint>
#include <string>
#include <vector>

#include "tests/simulation/standby/cluster.h"

namespace warren::simulation::sites {

class LinkEnv;

class LinkedCluster final : public Cluster {
 public:
  LinkedCluster(World& in, std::string called, int size);
  ~LinkedCluster();

  /// The newest role that any node has applied, even if that node has ended since.
  const metadata::SiteDef& role();
  void note_role(const App& app);
  std::vector<std::string> addresses() const;
  /// Null unless the machine's queues run. Its app may still be asking for the cluster's role.
  static LinkEnv* link_of(const Machine& machine);
  /// Null unless a started app leads the metadata.
  LinkEnv* leading_link() const;

  LinkedCluster* other{nullptr};
  std::vector<std::string> hosts;  ///< at which the other cluster reaches each slot
  bool link_is_cut{false};         ///< nothing from the other cluster arrives
  bool can_dial{true};             ///< the names of the other cluster's nodes resolve
  Micros link_delay{10'000};
  bool offers_read_ahead{true};  ///< false imitates a primary of an earlier version
  std::size_t reads_ahead{0};    ///< requests that this cluster has received

 private:
  metadata::SiteDef role_;
  std::uint64_t role_index_{0};
};

}  // namespace warren::simulation::sites

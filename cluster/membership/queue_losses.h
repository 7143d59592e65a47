#pragma once
// How many more disc nodes the durable queues of a cluster can lose. Each node counts the queues
// that it leads; who is asked adds them up. Pure.

#include <boost/json/value.hpp>
#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "cluster/raft/config.h"

namespace warren::membership {

class QueueLosses {
 public:
  /// So many queues are led here with this membership. `is_up` is asked about its voters.
  void add(const raft::Config& config, std::size_t queues,
           const std::function<bool(raft::NodeId)>& is_up);
  /// So many queues that are led here have several copies, and confirm on one disc.
  void add_on_one_disc(std::size_t queues) { on_one_disc_ += queues; }
  /// Shape: how many queues can lose no node, one, two and so on; then {"on_one_disc": n}, unless n
  /// is 0. Earlier releases pass over that object.
  boost::json::value to_json() const;
  /// What another node said. Anything of another shape adds nothing.
  void add(const boost::json::value& said);

  struct Least {
    std::size_t nodes{0};
    std::string
        text;  ///< to be appended to that of the metadata; empty when the queues are as safe
  };
  /// Of the `durable` queues that there are. One that no leader has counted can lose none: it is
  /// down, or of an earlier release. `metadata`: what the metadata can lose.
  Least least(std::size_t durable, std::size_t metadata) const;

 private:
  void count(std::size_t nodes, std::size_t queues);

  std::vector<std::size_t> queues_;  ///< by the nodes that they can lose
  std::size_t on_one_disc_{0};
};

}  // namespace warren::membership

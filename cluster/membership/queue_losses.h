#pragma once
// Counts how many more disc nodes the durable queues can lose. Each node counts the queues that it
// leads, and the node that serves the request adds up the counts. Pure.

#include <boost/json/value.hpp>
#include <cstddef>
#include <string>
#include <vector>

#include "cluster/membership/standing.h"
#include "cluster/raft/config.h"

namespace warren::membership {

class QueueLosses {
 public:
  /// Counts `queues` queues that this node leads with the membership `config`.
  void add(const raft::Config& config, std::size_t queues, const Standings& standings);
  /// Counts replicated queues led by this node that confirm a message once it is on a single disc.
  void add_on_one_disc(std::size_t queues) { on_one_disc_ += queues; }
  /// Shape: how many queues can lose no node, one, two and so on; then {"on_one_disc": n}, unless n
  /// is 0.
  boost::json::value to_json() const;
  /// Adds the to_json() result of another node. A value of any other shape is ignored.
  void add(const boost::json::value& said);

  struct Least {
    std::size_t nodes{0};
    std::string text;  ///< appended to the metadata's text; empty if the queues are as safe
  };
  /// Returns the smallest tolerance among all `durable` queues. A queue that no leader has counted
  /// is down, and is assumed to tolerate no loss. `metadata` is the
  /// number of nodes that the metadata can lose.
  Least least(std::size_t durable, std::size_t metadata) const;

 private:
  void count(std::size_t nodes, std::size_t queues);

  std::vector<std::size_t> queues_;  ///< queue counts, indexed by the number of nodes they can lose
  std::size_t on_one_disc_{0};
};

}  // namespace warren::membership

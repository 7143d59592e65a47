#pragma once
// A broken link between two nodes that both run and both have a majority: the clients of one cannot
// use what the other leads, and no election ends that. So a node hands what it leads to nodes that
// hear more members than it does. Owner: the runtime, on the loop's thread.

#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "cluster/transport/calls/peer_caller.h"

namespace warren::server {

class App;
class Node;

/// The members whose signs of life this node gets, itself among them.
std::set<std::string> heard_members(const App& app);

class PartitionWatch {
 public:
  explicit PartitionWatch(Node& node) : node_(node) {}

  /// Some times a second.
  void tick();
  /// Another node hears a member that this one misses. No leaders are spread meanwhile.
  bool is_cut() const { return cut_; }
  /// Others may hand their leaderships to this node: it stays, has room, and its disc has not
  /// stalled lately. Such a node would hand them back.
  bool is_fit_to_lead() const;

 private:
  void judge(const std::vector<transport::NodeAnswer>& briefs);
  void set_cut(bool cut);

  Node& node_;
  Millis look_at_{0};
  Millis unfit_until_{0};
  bool asking_{false};
  bool cut_{false};
};

}  // namespace warren::server

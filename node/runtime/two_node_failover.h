#pragma once
// Lets one of two disc nodes go on when the other is lost, on the operator's command or with
// cluster_partition_handling = autoheal. The rules are in cluster/membership/survivor.h.

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/result.h"
#include "cluster/membership/operations.h"

namespace warren::queue_logs {
class RestedCopies;
}

namespace warren::server {

class Node;

/// Owner: the cluster service, on the loop's thread.
class TwoNodeFailover {
 public:
  TwoNodeFailover(Node& node, membership::OperationsEnv& env, membership::Operations& operations);
  ~TwoNodeFailover();

  /// This node goes on at once. `done` gets a text for the operator. Errors: conflict, with advice.
  void go_on_alone(std::function<void(Result<std::string>)> done);
  /// Call on every tick.
  void tick(bool other_is_absent);

 private:
  Result<std::string> go_on_without(const metadata::MemberDef& other);
  void check_rested_copies();

  Node& node_;
  membership::OperationsEnv& env_;
  membership::Operations& operations_;
  /// Null unless LocalState::rested_copies is set. It belongs to one run in one cluster.
  std::unique_ptr<queue_logs::RestedCopies> rested_;
  std::pair<std::uint64_t, std::string> rested_in_;
  bool goes_on_{false};  ///< a question to the other node is under way, or was asked just now
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::server

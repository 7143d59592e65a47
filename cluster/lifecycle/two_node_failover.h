#pragma once
// Lets one of two disc nodes go on when the other is lost, on the operator's command or with
// cluster_partition_handling = autoheal. The rules are in cluster/membership/survivor.h.

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "cluster/lifecycle/host.h"
#include "cluster/lifecycle/rested_copies.h"
#include "cluster/membership/operations.h"

namespace warren::lifecycle {

class TwoNodeFailover {
 public:
  explicit TwoNodeFailover(Host& host)
      : host_(host), env_(host.env()), operations_(host.operations()) {}

  /// This node goes on at once. `done` gets a text for the operator. Errors: conflict, with advice.
  void go_on_alone(std::function<void(Result<std::string>)> done);
  /// Call on every tick.
  void tick(bool other_is_absent);

 private:
  Result<std::string> go_on_without(const metadata::MemberDef& other);
  void check_rested_copies();

  Host& host_;
  membership::OperationsEnv& env_;
  membership::Operations& operations_;
  /// Null unless LocalState::rested_copies is set. It belongs to one run in one cluster.
  std::unique_ptr<RestedCopies> rested_;
  std::pair<std::uint64_t, std::string> rested_in_;
  bool goes_on_{false};  ///< a question to the other node is under way, or was asked just now
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::lifecycle

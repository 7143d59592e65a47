#pragma once
// What queues lose when a member is forgotten. Pure.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::membership {

struct ForgettingCosts {
  /// Some queue has no other leader, and the member's copy may be the only one with all messages.
  bool leaves_queues_down{false};
  /// Why the member stays; empty = it may be forgotten.
  std::string refusal;
  /// For the operator, when it has been: about those queues, and those that go with it.
  std::vector<std::string> warnings;
};

/// `leader_of`: 0 = none. A member that `can_start` again is refused if it leaves queues down. One
/// that is gone for good has to be forgotten before they can be recovered.
ForgettingCosts forgetting_costs(const metadata::Catalogue& catalogue,
                                 const std::function<std::uint64_t(metadata::QueueUid)>& leader_of,
                                 const metadata::MemberDef& member, bool can_start);

}  // namespace warren::membership

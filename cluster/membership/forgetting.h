#pragma once
// Works out the effect of forget_cluster_node on the queues. Pure.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::membership {

struct ForgetImpact {
  /// Some queue has no other leader, and the member's replica may be the only one with all
  /// messages.
  bool leaves_queues_down{false};
  /// The reason why the member must not be forgotten; empty if it may be.
  std::string refusal;
  /// Warnings to show after the removal, about queues that stay down and queues that are lost with
  /// the member.
  std::vector<std::string> warnings;
};

/// `leader_of` returns 0 for a queue without a leader. If the member can start again (`can_start`),
/// the removal is refused when it would leave queues down. A permanently lost member must be
/// forgotten before those queues can be recovered.
ForgetImpact forgetting_costs(const metadata::Catalogue& catalogue,
                              const std::function<std::uint64_t(metadata::QueueUid)>& leader_of,
                              const metadata::MemberDef& member, bool can_start);

}  // namespace warren::membership

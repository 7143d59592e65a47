#pragma once
// The last resort of an operator whose cluster has lost its majority for good: `force_boot`, and
// `forget_cluster_node --offline`. What may be asked, and what is to be done about it. Pure.
//
// The members that answer then go on as a cluster with a new id, from the newest copy of the metadata among them. The
// members left behind are refused by it and cannot make a second history under the same name. It
// happens only when asked for, and only when a majority really does not answer.

#include "cluster/membership/discovery.h"
#include "cluster/metadata/catalogue.h"

#include <string>
#include <vector>

namespace warren::membership {

/// May this node be told to start without the others? A node alone may: there is nothing to do.
/// Errors: a RAM node, and one that never had a copy of the metadata.
Result<void> may_force_boot(const LocalState& self);

/// May this node be told to forget `name` while it is stopped? The member.
/// Errors: not_a_cluster_node, failed_to_remove_node, as online; those of may_force_boot.
Result<metadata::MemberDef> may_forget_offline(const LocalState& self, const std::string& self_name,
                                               const std::string& name);

struct Recovery {
  enum class Kind : std::uint8_t {
    not_needed,  ///< the members that answer have a majority
    join,        ///< a successor of this cluster exists
    wait,        ///< another member takes over, or must be started first
    take_over,   ///< this node has the newest metadata
  };
  Kind kind{Kind::not_needed};
  std::vector<metadata::MemberDef> survivors;  ///< the members that answer, this node among them
  std::vector<metadata::MemberDef> removed;    ///< all others
  bool forced_elsewhere{false};                ///< a survivor asks for the recovery
  std::string text;                            ///< for the log
};

/// The next step of a forced disc node when its copy is `own` and the other members gave these answers.
Recovery plan_recovery(const LocalState& self, const MetadataCopy& own, const std::vector<PeerAnswer>& answers);

/// A member of this node's cluster knows a leader of the metadata.
bool has_leader(const LocalState& self, const std::vector<PeerAnswer>& answers);
/// A node of a cluster that went on from this node's cluster, a running one if possible. Null when there is none.
const PeerAnswer* find_successor(const LocalState& self, const std::vector<PeerAnswer>& answers);

/// The state of the node that takes over for the survivors, as the cluster `cluster_id`. It keeps its node id, under which
/// its own queues are listed.
LocalState taken_over(LocalState self, std::string cluster_id, const Recovery& plan);

/// The durable queues that have no copy on any of these members.
std::vector<const metadata::QueueDef*> queues_lost(const metadata::Catalogue& catalogue,
                                                   const std::vector<std::uint64_t>& staying);

/// The text of a node that `other` went on without: as inconsistent(), with what to do.
Error left_behind(const LocalState& self, const std::string& self_name, const std::string& other);

}  // namespace warren::membership

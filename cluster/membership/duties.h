#pragma once
// What a member that runs does about the list of members by itself: it enters itself, lets others in, and
// remembers the list for its next start. Pure; the node and the simulator carry it out.

#include "cluster/membership/local_state.h"
#include "cluster/membership/node_view.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/metadata/types.h"
#include "cluster/raft/core.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace warren::membership {

/// The catalogue's members by number.
std::vector<metadata::MemberDef> listed(const metadata::Catalogue& catalogue);

/// What the metadata group counts at the moment.
struct Counted {
  raft::Config config;
  bool changing{false};  ///< a change of it is not committed yet
};

/// What a node proposes when its app has started: a founder enters cluster and itself, a node whose name
/// changed says so, and one whose leaving was given up half way, while the group has no other vote, comes back on
/// the list; mostly nothing. `wanted_name`: the cluster's, "" = the node's;
/// `flags`: those of a cluster that is founded now.
std::vector<metadata::Command> introduction(const LocalState& self, const std::string& self_name,
                                            const std::string& wanted_name, std::vector<std::string> flags,
                                            const metadata::Catalogue& catalogue, const Counted& counted);

/// Whom this node keeps streams with, itself included: who is listed, and of those it `knew` whoever the group
/// still counts. A leader that leaves must be heard until its group has agreed to go on without it: without
/// that, and the leader wiped, the old membership would have no majority any more.
std::vector<metadata::MemberDef> kept_in_touch(const std::vector<metadata::MemberDef>& knew,
                                               const metadata::Catalogue& catalogue, const Counted& counted);

/// Whom to call before a start is over: those last known, and those whom the catalogue on disc names. It may know
/// more than the state file, and nobody else may be there to tell.
std::vector<metadata::MemberDef> known_at_start(const std::vector<metadata::MemberDef>& knew,
                                                const metadata::Catalogue& catalogue);

/// The state to keep now that the catalogue says this; nothing when it is kept already, or when the catalogue
/// does not list this node: who was put off the list keeps what it knew. Its members are those kept in touch,
/// so that a restart in between finds them again.
std::optional<LocalState> remembered(const LocalState& self, const metadata::Catalogue& catalogue,
                                     const Counted& counted);

/// May this learner be given a vote, as the group's leader sees it? It has confirmed something and lacks few entries.
/// In a young group an empty log lacks few, too; with its vote counted, the next loss would stop the group.
bool caught_up(const raft::Core& leader, raft::NodeId learner);

/// May this member be taken off the list, or be replaced? Not while the group would have no voter left: who
/// is listed as a disc node and has not caught up yet holds nothing. Errors: conflict, resetting_only_disc_node.
Result<void> may_dismiss(const metadata::Catalogue& catalogue, const Counted& counted, std::uint64_t member);

/// May a member that lost its store be replaced by one that begins empty? Not while durable queues live only there:
/// that is for people to decide. A copy that is recorded as out of sync does not count. Errors: conflict, naming some.
Result<void> may_replace_lost(const metadata::Catalogue& catalogue, std::uint64_t member);

/// Before these members are taken off the list: of some queues they have all the copies that are wanted, while another
/// node still has one that was about to go. That one stays, or the queue would go with them, and its messages.
std::vector<metadata::Command> keep_other_copies(const metadata::Catalogue& catalogue,
                                                 const std::vector<std::uint64_t>& members);

/// How who asks to come in is entered.
metadata::PutMember entry_of(const JoinRequest& request);

/// The other members in the state file that are not RAM nodes.
std::vector<raft::NodeId> other_disc_nodes(const LocalState& self);

}  // namespace warren::membership

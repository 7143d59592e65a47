#pragma once
// The standing of each member: what is wrong with it, and what it can still do. Every hand-over,
// placement, health check and verdict on fault tolerance reads this table. Pure.

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

#include "cluster/raft/types.h"

namespace warren::membership {

/// The facts that limit a member, from the most serious to the least. The table in standing.cpp
/// says which abilities each of them takes away.
enum class Reason : std::uint8_t {
  removed,               ///< it is not in the list of members
  long_absent,           ///< it has been down for `replica_replace_after`
  down,                  ///< the failure detector suspects it
  unlinked,              ///< no connection to it exists
  unheard,               ///< it has sent no heartbeat since this node started
  hung_disc,             ///< its disc completes no write
  outdated,              ///< it runs on an older copy of its data
  lost_entries,          ///< it lost acknowledged entries, and has not rejoined yet
  abstains_on_metadata,  ///< see replica::RollbackGuard
  abstains_on_queues,
  broken_link,  ///< it stands for a link that carries nothing; only one of the two ends does
  stopping,
  maintenance,
  slow,           ///< its disc, its processor or one of its links is far behind its peers'
  cut,            ///< it does not reach a member that others reach
  alarm,          ///< it has a resource alarm whose scope is the node
  closed_copy,    ///< only beside failed_copy; damage has closed the copy, so it does not vote
  failed_copy,    ///< only in MemberTable::copy_standings(); the copy cannot serve
  out_of_sync,    ///< see cluster/metadata/witness.h
  spare_witness,  ///< a witness whose vote could only stop the last data node
  witness,
  ram,
};

enum class Ability : std::uint8_t {
  run,               ///< it is not known to be down
  answer,            ///< it is known to be up
  write,             ///< it is not known to be down, and its disc works
  vote_on_metadata,  ///< its acknowledgement would help the metadata to commit now
  vote_on_queues,
  secure_metadata,  ///< it can vote, and a promise of fault tolerance may rest on it
  secure_queues,
  stay,           ///< it is neither stopping nor in maintenance
  keep_vote,      ///< it stays, and its role allows a vote
  take_copies,    ///< new replicas may be placed on it
  lead,           ///< leaderships may be given to it, as far as its role allows them
  serve_clients,  ///< a load balancer may send clients to it
};

/// The reasons that apply to one member. A member without any is in good standing.
class Standing {
 public:
  Standing() = default;
  Standing(std::initializer_list<Reason> reasons) {
    for (const Reason reason : reasons) set(reason);
  }

  Standing& set(Reason reason, bool applies = true) {
    reasons_ = applies ? reasons_ | bit(reason) : reasons_ & ~bit(reason);
    return *this;
  }
  bool has(Reason reason) const { return (reasons_ & bit(reason)) != 0; }
  bool can(Ability ability) const;
  /// The most serious reason that takes the ability away; nothing if the member has the ability.
  std::optional<Reason> why_not(Ability ability) const;
  /// The most serious reason that is not merely the member's role.
  std::optional<Reason> main_reason() const;
  /// The name of main_reason(), or "good".
  std::string_view name() const;

  bool operator==(const Standing&) const = default;

 private:
  static std::uint32_t bit(Reason reason) { return 1U << static_cast<unsigned>(reason); }

  std::uint32_t reasons_{0};
};

/// The name in the API and in metrics, such as "hung_disc".
std::string_view reason_name(Reason reason);
/// Completes a sentence that begins with the member's name, such as "is down".
std::string_view reason_text(Reason reason);

/// The standings of all members, as one node sees them. A row is read from its source on each
/// request. Without a source, every member is in good standing.
class Standings {
 public:
  using Source = std::function<Standing(raft::NodeId)>;

  Standings() = default;
  explicit Standings(Source source) : source_(std::move(source)) {}

  Standing of(raft::NodeId node) const { return source_ ? source_(node) : Standing(); }
  Standing of(std::uint64_t member) const { return of(raft::NodeId(member)); }
  bool can(raft::NodeId node, Ability ability) const { return of(node).can(ability); }
  bool can(std::uint64_t member, Ability ability) const { return of(member).can(ability); }

 private:
  Source source_;
};

}  // namespace warren::membership

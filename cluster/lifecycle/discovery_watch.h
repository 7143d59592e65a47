#pragma once
// Finds the members that have vanished: they are unreachable, and peer discovery no longer names
// them. Every member forms its own opinion, and MemberExpiry counts these opinions.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "cluster/lifecycle/host.h"
#include "cluster/lifecycle/peer_status.h"
#include "cluster/membership/lost_identity.h"

namespace warren::lifecycle {

class DiscoveryWatch {
 public:
  struct Problem {
    std::string kind, node, text;
  };

  DiscoveryWatch(Host& host, const PeerStatus& peers) : host_(host), peers_(peers) {}

  /// Call on every tick.
  void tick();
  void app_stopped();

  /// Whether the latest answer has omitted this unreachable member. One answer justifies only what
  /// can be undone.
  bool is_omitted(raft::NodeId member) const { return omitted_.contains(member.value); }
  bool agrees_to_remove(std::uint64_t member) const;
  /// The value of NodeBrief::vanished.
  membership::NamedValues<std::string> opinions() const;
  /// The vanished members and the failure of discovery, for the verdict.
  std::vector<Problem> problems() const;

 private:
  /// The members that have been unreachable ever since discovery was asked.
  using Round = std::set<std::uint64_t>;
  struct Omitted {
    int answers{0};  ///< in a row
    std::string obstacle{membership::LostIdentity::kSettling};
    membership::LostIdentity dependence;
    bool is_logged{false}, is_recorded{false}, is_recorded_as_kept{false};

    bool has_vanished() const { return answers >= 2; }
  };

  void follow_members(const Member& app);
  void begin_round(Round unreachable);
  void take_list(const Result<std::vector<std::string>>& names);
  void end_round(const Host::Answers& briefs);
  void examine(std::uint64_t member, Omitted& omitted);
  void report(const metadata::MemberDef& member, Omitted& omitted);
  /// This node's or another member's reason to keep the member; empty if there is none.
  std::string objection(const metadata::MemberDef& member, const Omitted& omitted) const;
  std::string description(const metadata::MemberDef& member, const Omitted& omitted) const;

  Host& host_;
  const PeerStatus& peers_;
  /// Whether discovery is known to have named a member. Only such a member can vanish.
  std::map<std::uint64_t, bool> was_named_;
  std::map<std::uint64_t, Omitted> omitted_;  ///< by member
  std::shared_ptr<Round> round_;              ///< set while answers are awaited
  std::string failure_;                       ///< of the last round
  Millis look_at_{0}, ask_at_{0};
};

}  // namespace warren::lifecycle

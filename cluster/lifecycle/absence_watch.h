#pragma once
// Decides when another member is down, whether its process has ended, and when its queues are
// deleted. The waits come from membership/silence.h.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/clock.h"
#include "cluster/lifecycle/host.h"
#include "cluster/lifecycle/peer_status.h"
#include "cluster/membership/end_testimony.h"

namespace warren::lifecycle {

class AbsenceWatch {
 public:
  AbsenceWatch(Host& host, const PeerStatus& peers)
      : host_(host), env_(host.env()), peers_(peers) {}

  /// Call on every tick.
  void tick();
  void app_stopped() { absent_.clear(); }
  bool any_absent() const { return !absent_.empty(); }
  /// The value of NodeBrief::ended.
  membership::NamedValues<std::uint64_t> proven_ends() const;

 private:
  /// The question to the other members whether they still hear the absent one.
  struct Inquiry {
    Millis repeat_at{0};
    std::uint64_t ended{0};  ///< the incarnation whose end the answers support
  };
  struct Absence {
    Millis since{0};
    bool given_up{false};          ///< the app was told that the member is down
    std::uint64_t ended{0};        ///< the app was told that this incarnation has ended
    bool drop_proposed{false};     ///< the deletion of its transient queues is under way or done
    std::size_t heard_members{0};  ///< counted at the last tick after the end
    bool is_in_review{false};      ///< a member has come within reach since the end was confirmed
    std::shared_ptr<Inquiry> inquiry;
  };

  void react(const metadata::MemberDef& member, Absence& absence);
  membership::EndTestimony reports_on(const metadata::MemberDef& member) const;
  void refute_reports_on(const metadata::MemberDef& member);
  bool is_latest(std::uint64_t member, std::uint64_t incarnation) const;
  std::uint64_t confirm_end(const metadata::MemberDef& member, Absence& absence);
  std::shared_ptr<Inquiry> ask_other_members(const membership::EndTestimony& known);
  void drop_queues_of(std::uint64_t member);

  Host& host_;
  membership::OperationsEnv& env_;
  const PeerStatus& peers_;
  std::map<std::uint64_t, Absence> absent_;
  std::map<std::uint64_t, std::uint64_t> refuted_;  ///< EndTestimony::refuted, by member
  std::set<std::uint64_t> seen_;                    ///< the other members, as of the last check
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::lifecycle

#pragma once
// Surveys the cluster, has the planner plan, and sends the moves to the queues' leaders. It exists
// only on the metadata's leader, and keeps nothing that its successor could not find out. Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "cluster/balancing/calm_watch.h"
#include "cluster/balancing/status.h"
#include "cluster/balancing/surveyor.h"
#include "cluster/placement/usage_history.h"

namespace warren::balancing {

/// Runs `work` on another thread, and then `done` on the caller's.
using RunInBackground = std::function<void(std::function<void()> work, std::function<void()> done)>;

class Balancer {
 public:
  using Completion = std::function<void(Result<void>)>;

  struct Options {
    std::optional<Millis> rebalance_after_ms;  ///< nothing for `infinity`
    Millis hold_ms{0};                         ///< `warren.manual_move_hold`
    std::uint64_t rate{0};                     ///< in bytes per second
  };
  struct Links {
    const Clock& clock;
    Logger& log;
    const membership::Standings& standings;
    const CalmWatch& calm;
    const Options& options;
    std::shared_ptr<MemoryAccount> memory;
    std::function<const metadata::Catalogue&()> catalogue;
    MoveSchedule::LeaderOf leader_of;
    AskMember ask;
    RunInBackground run_in_background;
    std::function<void(const metadata::Command&, Completion)> apply;
  };

  explicit Balancer(Links links);
  Balancer(const Balancer&) = delete;
  Balancer& operator=(const Balancer&) = delete;
  ~Balancer();

  /// Call about every 500 ms.
  void tick();
  Status status(std::size_t most_moves) const;
  /// Checks with a new survey that the other nodes can take the member's copies, and records that
  /// it is to be emptied. Errors: invalid_argument (no disc node), conflict (no room, or the
  /// balancer is paused), unavailable (a node does not report, or the metadata's leader changes).
  void empty_node(MemberId member, Completion done);

 private:
  /// The facts whose change outdates a plan.
  struct Situation {
    Conditions conditions;
    Controls controls;
    bool operator==(const Situation&) const = default;
  };
  struct Peer {
    bool is_asked{false};
    Millis ask_at{0};
    std::uint64_t plan_requests{0};  ///< at the last survey
    std::uint64_t activity{0};       ///< at the last survey
  };
  struct Emptying {
    MemberId member;
    Completion done;
  };
  struct Job;
  /// The circumstances of the current plan.
  struct LastSurvey {
    Situation situation;
    Millis ended_at{0};
    std::size_t queues{0};
    bool missed_queues{false};
    bool has_moves{false};
    std::string obstacle;  ///< names a node that did not report
    std::vector<std::string> problems;
  };

  Situation situation() const;
  bool is_plan_current() const;
  bool is_survey_due(Millis now) const;
  void begin_survey();
  void plan(const std::shared_ptr<Job>& job, SurveyResult result);
  void adopt(Job& job);
  void decide_emptying(const Job& job);
  void poll(Millis now);
  void on_report(MemberId member, const Result<Report>& report);
  void forget_former_members();
  Summary summary() const;
  std::vector<NodeAdvice> advice() const;
  std::vector<NodeStatus> node_statuses(const Controls& controls) const;
  /// Wraps a callback so that it does nothing once the balancer has ended.
  template <class Callback>
  auto guarded(Callback callback) const;

  const Links links_;
  const std::shared_ptr<char> life_{std::make_shared<char>()};
  /// Only the background thread uses the history.
  const std::shared_ptr<placement::UsageHistory> history_;
  DiscLedger discs_;
  MoveSchedule schedule_;
  std::map<MemberId, Peer> peers_;
  std::optional<LastSurvey> last_;
  std::set<MoveReason> resumed_;  ///< see placement::PlanScope
  std::deque<Emptying> emptyings_;
  bool is_planning_{false};
  bool is_survey_wanted_{false};
  bool is_idle_{false};  ///< the last survey found all queues settled, and no node has news since
  MemoryCharge charge_;  ///< for the plan and the history
};

}  // namespace warren::balancing

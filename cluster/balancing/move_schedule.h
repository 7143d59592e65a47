#pragma once
// Carries out a plan a few moves at a time, and follows the moves that are under way. Pure.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "cluster/balancing/disc_ledger.h"
#include "cluster/balancing/messages.h"

namespace warren::balancing {

struct ListedMove {
  Move move;
  bool is_under_way{false};
  std::uint64_t bytes_left{0};
};

/// The moves that have ended since this node became the metadata's leader.
struct MoveTotals {
  std::uint64_t copies{0}, leaders{0}, bytes{0}, failed{0};
};

/// Invariants: 1. a queue has at most one move under way; 2. a copy begins only if it fits beside
/// all copies that are on their way to that node; 3. no call examines more than a bounded number of
/// moves.
class MoveSchedule {
 public:
  using LeaderOf = std::function<MemberId(QueueId)>;

  MoveSchedule(DiscLedger& discs, LeaderOf leader_of);

  /// Replaces the moves that have not begun.
  void replace(placement::Plan plan, Millis now);
  const placement::Plan& plan() const { return plan_; }

  /// Begins the moves for which their nodes have time and room. `rate` is in bytes per second.
  void begin_moves(bool only_required, std::uint64_t rate, Millis now);
  /// Ends transfers of leadership and moves without news, and takes back moves that fill a disc.
  void review(Millis now);
  /// Adds the moves under way to the requests for their leaders, as far as those have a request.
  void fill(std::map<MemberId, Request>& requests);
  void note_progress(const MoveProgress& progress, Millis now);

  std::size_t moves_left() const;
  bool has_moves_under_way() const { return !active_.empty(); }
  std::set<QueueId> queues_under_way() const;
  /// The bytes that are on their way to each node.
  std::map<MemberId, std::uint64_t> incoming_bytes() const;
  std::uint64_t bytes_left() const;
  /// The time that the busiest node needs for its part, if it achieves `rate`.
  Millis expected_ms(std::uint64_t rate) const;
  /// The moves under way come first.
  std::vector<ListedMove> first_moves(std::size_t most) const;
  const MoveTotals& totals() const { return totals_; }
  bool has_only_failures() const { return !failed_.empty() && !has_successes_; }

 private:
  struct Active {
    Move move;
    std::uint64_t bytes_left{0};
    Millis heard_at{0};
    bool is_ordered{false};
  };
  using ActiveMoves = std::map<QueueId, Active>;
  using TrafficByNode = std::map<MemberId, placement::Traffic>;

  void add_moves_under_way(TrafficByNode& sending, TrafficByNode& receiving) const;
  ActiveMoves::iterator finish(ActiveMoves::iterator active, bool has_succeeded, Millis now);
  std::uint64_t reserve_of(MemberId node) const;

  DiscLedger& discs_;
  LeaderOf leader_of_;
  placement::Plan plan_;
  std::size_t next_{0};         ///< the first move of the plan that has not entered `upcoming_`
  std::vector<Move> upcoming_;  ///< these may overtake each other
  ActiveMoves active_;
  std::set<QueueId> failed_;  ///< their further moves are left to the next plan
  bool has_successes_{false};
  MoveTotals totals_;
};

}  // namespace warren::balancing

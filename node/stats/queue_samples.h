#pragma once
// The latest sample of each queue on this node, the sums of those samples, and their rates of
// change. Only queues whose figures have changed are sampled again.

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/metadata/walk.h"
#include "node/app/app.h"
#include "node/stats/track.h"

namespace warren::server {

/// The Raft log of a queue that is led here.
struct LogFigures {
  std::uint64_t term{0}, commit{0}, applied{0}, written{0}, snapshot{0};
  bool operator==(const LogFigures&) const = default;
};

/// One sample of one queue.
struct QueueSample {
  broker::QueueFigures figures;
  broker::QueueCounters counters;
  LogFigures log;
  std::size_t type{0};  ///< index into QueueTotals::by_type
  broker::QueueProgress progress{};
  bool operator==(const QueueSample&) const = default;
};

/// The sums over a vhost's queues on this node.
struct VhostQueues {
  std::uint64_t ready{0}, unacked{0}, consumers{0}, queues{0};
};

/// The largest lag among another member's replicas of the queues that this node leads.
struct CopyLag {
  std::uint64_t entries{0};
  Millis since{0};  ///< steady time for which the oldest entry has been missing, as sampled
};

/// Calls `visit(member, entries)` for each other copy of a queue, with the entries that it lacks.
/// Requires: `core` leads its group.
template <class Visit>
void each_lag(const raft::Core& core, const metadata::QueueDef& def, Visit&& visit) {
  const std::uint64_t last = core.log().last_index();
  for (const std::uint64_t member : def.replicas)
    if (const auto* progress = core.progress(raft::NodeId(member));
        progress != nullptr && raft::NodeId(member) != core.leader())
      visit(member, last - std::min(last, progress->match()));
}
/// The number of entries that the slowest replica lacks. Requires: `core` leads its group.
std::uint64_t worst_lag(const raft::Core& core, const metadata::QueueDef& def);

/// The sums over all queues on this node.
struct QueueTotals {
  broker::QueueFigures figures;
  std::array<broker::QueueCounters, 3> by_type;  ///< classic, quorum, stream
  LogFigures log;
  std::uint64_t count{0};
  /// Queues with consumers; those of them without a backlog.
  std::uint64_t consumed{0}, kept_up{0};
  std::map<broker::Stall, std::uint64_t> stuck;
  Millis oldest_arrived_ms{0};  ///< of the queues that are not parked; 0 = they have no message
  std::map<std::uint64_t, CopyLag> lags;  ///< by member
};

/// The timing of one sampling round.
struct SampleRound {
  std::uint64_t number{0};
  double seconds{0};                    ///< since the previous round
  std::int64_t wall_s{0}, before_s{0};  ///< this round and the previous one
  Millis steady_ms{0};
  double share{1};  ///< the fraction of the usual history that fits into memory
};

/// Owner: the sampler. Invariant: the sums are those of all rows.
class QueueSamples {
 public:
  struct Row {
    std::shared_ptr<const QueueSample> look;  ///< idle queues with equal samples share one object
    VhostQueues* vhost;
    std::int64_t since_s;  ///< time of the first sample on this node
  };
  using Rows = std::map<metadata::QueueUid, Row>;

  void begin_round(App& app, const SampleRound& round);
  /// Samples a few queues. Returns false when the round is complete.
  bool step(App& app);
  /// Discards the history recorded before the next round.
  void forget_tracks() { forget_before_ = round_.number + 1; }

  const Rows& rows() const { return rows_; }
  const QueueTotals& totals() const { return totals_; }
  const std::map<std::string, VhostQueues>& vhosts() const { return vhosts_; }
  /// Null for queues that have not changed for as long as samples are kept.
  const Track* track(metadata::QueueUid uid) const;
  Past past(metadata::QueueUid uid) const;
  std::size_t memory_bytes() const { return memory_bytes_; }

 private:
  /// A member's copy that lacks entries.
  struct Behind {
    std::uint64_t index;  ///< the log's last index when `since` was set
    Millis since;
  };
  using CopyId = std::pair<metadata::QueueUid, std::uint64_t>;  ///< queue and member

  void look_at(App& app, metadata::QueueUid uid);
  void note_copies(const metadata::QueueDef& def, const raft::Core& core);
  bool look_at_copies(App& app);
  void follow(metadata::QueueUid uid, const QueueSample* before, const QueueSample& now);
  void count(const QueueSample& before, const QueueSample& now, VhostQueues& vhost);
  void count_progress(const broker::QueueProgress& before, const broker::QueueProgress& now);
  void forget(Rows::iterator row);
  std::shared_ptr<const QueueSample> kept(const QueueSample& look);
  bool look_at_tracks();

  SampleRound round_;
  std::weak_ptr<const void> app_;
  int phase_{0};
  std::vector<metadata::QueueUid> changed_;
  std::size_t next_{0};                 ///< index into `changed_`
  std::set<metadata::QueueUid> again_;  ///< queues that do not report their changes
  metadata::Walk<metadata::QueueUid> walk_, row_walk_, track_walk_;
  metadata::Walk<CopyId> copy_walk_;
  std::map<CopyId, Behind> behind_;

  std::map<std::string, VhostQueues> vhosts_;
  Rows rows_;
  /// Recent samples of empty queues, for sharing.
  std::vector<std::shared_ptr<const QueueSample>> idle_;
  std::size_t next_idle_{0};
  QueueTotals totals_;
  std::multiset<Millis> arrivals_;  ///< the candidates for QueueTotals::oldest_arrived_ms
  std::map<metadata::QueueUid, Track> tracks_;
  std::uint64_t forget_before_{0};  ///< tracks of earlier rounds do not count
  std::size_t memory_bytes_{0}, next_memory_bytes_{0};
};

}  // namespace warren::server

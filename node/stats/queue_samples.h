#pragma once
// What the queues that live here held and counted at the last look: each by itself, their sums, and
// how fast they change. Only queues whose figures have changed are looked at again.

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

/// One queue.
struct QueueLook {
  broker::QueueFigures figures;
  broker::QueueCounters counters;
  LogFigures log;
  std::size_t type{0};  ///< place in QueueTotals::by_type
  bool operator==(const QueueLook&) const = default;
};

/// All queues of a vhost that live here.
struct VhostQueues {
  std::uint64_t ready{0}, unacked{0}, consumers{0}, queues{0};
};

/// How far another member's worst copy of a queue led here is behind.
struct CopyLag {
  std::uint64_t entries{0};
  Millis since{0};  ///< steady: for so long it has lacked the oldest, as far as looks tell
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
/// Entries that the slowest copy of a queue lacks. Requires: as each_lag.
std::uint64_t worst_lag(const raft::Core& core, const metadata::QueueDef& def);

/// All queues that live here.
struct QueueTotals {
  broker::QueueFigures figures;
  std::array<broker::QueueCounters, 3> by_type;  ///< classic, quorum, stream
  LogFigures log;
  std::uint64_t count{0};
  std::uint64_t consumed{0}, kept_up{0};  ///< with consumers; those of them where nothing waits
  std::map<std::uint64_t, CopyLag> lags;  ///< by member
};

/// When a round of looks began.
struct LookRound {
  std::uint64_t number{0};
  double seconds{0};                    ///< since the one before it
  std::int64_t wall_s{0}, before_s{0};  ///< now, and then
  Millis steady_ms{0};
  double share{1};  ///< of what is usually kept, that there is memory for
};

/// Owner: the sampler. Invariant: the sums are those of all rows.
class QueueSamples {
 public:
  struct Row {
    std::shared_ptr<const QueueLook> look;  ///< idle queues share theirs
    VhostQueues* vhost;
    std::int64_t since_s;  ///< of the first look; before it, the queue was elsewhere or nowhere
  };
  using Rows = std::map<metadata::QueueUid, Row>;

  void begin_round(App& app, const LookRound& round);
  /// Looks at a few. False: that was the end of the round.
  bool step(App& app);
  /// What changed before the next round does not count.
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
    std::uint64_t index;  ///< the last of the log when `since` was set
    Millis since;
  };
  using CopyId = std::pair<metadata::QueueUid, std::uint64_t>;  ///< and member

  void look_at(App& app, metadata::QueueUid uid);
  void note_copies(const metadata::QueueDef& def, const raft::Core& core);
  bool look_at_copies(App& app);
  void follow(metadata::QueueUid uid, const QueueLook* before, const QueueLook& now);
  void count(const QueueLook& before, const QueueLook& now, VhostQueues& vhost);
  void forget(Rows::iterator row);
  std::shared_ptr<const QueueLook> kept(const QueueLook& look);
  bool look_at_tracks();

  LookRound round_;
  std::weak_ptr<const void> app_;
  int phase_{0};
  std::vector<metadata::QueueUid> changed_;
  std::size_t next_{0};                 ///< of these
  std::set<metadata::QueueUid> again_;  ///< that do not tell when they change
  metadata::Walk<metadata::QueueUid> walk_, row_walk_, track_walk_;
  metadata::Walk<CopyId> copy_walk_;
  std::map<CopyId, Behind> behind_;

  std::map<std::string, VhostQueues> vhosts_;
  Rows rows_;
  std::vector<std::shared_ptr<const QueueLook>> idle_;  ///< lately seen of queues that hold nothing
  std::size_t next_idle_{0};
  QueueTotals totals_;
  std::map<metadata::QueueUid, Track> tracks_;
  std::uint64_t forget_before_{0};  ///< tracks of earlier rounds do not count
  std::size_t memory_bytes_{0}, next_memory_bytes_{0};
};

}  // namespace warren::server

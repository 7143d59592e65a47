#pragma once
// The history of the cluster's totals, for each virtual host and overall. Each node keeps its own
// history, which therefore survives the loss of other nodes and the deletion of queues and virtual
// hosts. Pure.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "node/stats/figures.h"
#include "node/stats/track.h"

namespace warren::server {

/// Messages in queues, then the counters of MessageColumns.
struct TotalColumns {
  enum : std::size_t {
    ready,
    unacked,
    messages,
    first_counter,
    count = first_counter + MessageColumns::count
  };
  static constexpr Column lengths[] = {
      {"messages", messages}, {"messages_ready", ready}, {"messages_unacknowledged", unacked}};
};
using TotalValues = std::array<std::int64_t, TotalColumns::count>;

/// Order: begin_round, add for each virtual host, end_round.
/// Invariant: the counters in a track never fall, whichever member restarts or goes.
class ClusterTotals {
 public:
  /// A virtual host's figures by member; a member that answered and is missing has only zeros.
  using Parts = std::map<std::string, TotalValues>;

  /// `answering` lists the members whose figures are in this round. `has_majority` says that this
  /// node can reach a majority; if it cannot, other nodes may be serving clients that it does not
  /// see.
  void begin_round(std::int64_t wall_ms, std::set<std::string> answering, bool has_majority);
  /// `lengths_known` says that each queue of the virtual host is counted in exactly one part.
  void add(const std::string& vhost, Parts parts, bool lengths_known);
  /// `share` is the fraction of the usual history that the memory limit allows.
  void end_round(double share);

  /// Null until a round has included the virtual host.
  const Track* vhost(const std::string& name) const;
  const Track& all() const { return all_; }
  std::size_t memory_bytes() const { return memory_bytes_; }

 private:
  struct Vhost {
    Track track{TotalColumns::count, kGlobalRetention};
    TotalValues sum{};
    Parts last;
  };

  void record(Track& track, TotalValues values, bool lengths_known) const;

  std::map<std::string, Vhost> vhosts_;
  Track all_{TotalColumns::count, kGlobalRetention};
  TotalValues all_sum_{};
  std::set<std::string> answering_, answered_before_;
  std::uint64_t round_{0};
  std::int64_t first_ms_{0}, wall_ms_{0};
  double seconds_{0};
  bool counters_known_{false}, all_lengths_known_{false};
  std::size_t memory_bytes_{0};
};

}  // namespace warren::server

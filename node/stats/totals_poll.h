#pragma once
// Asks all members for their totals after each round of the sampler, and records the sums in this
// node's ClusterTotals.

#include <boost/json/object.hpp>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "node/stats/cluster_totals.h"
#include "node/stats/sampled_times.h"

namespace warren::server {

class Node;

/// Owner: the sampler. At most one poll runs at a time; a round that ends during a poll starts no
/// other.
class TotalsPoll : public std::enable_shared_from_this<TotalsPoll> {
 public:
  explicit TotalsPoll(Node& node) : node_(node) {}

  /// The sampler has ended the round that it began at `began_wall_ms`.
  void sampled(Millis began_wall_ms);
  /// `share` is the fraction of the usual history that the memory limit allows.
  void poll(double share);
  /// Discards the history.
  void forget();

  const ClusterTotals& totals() const { return totals_; }
  const SampledTimes& times() const { return times_; }
  std::size_t memory_bytes() const { return totals_.memory_bytes(); }

  /// The age of this node's queue lengths; nothing when there are none, or they are out of date.
  std::optional<Millis> age_ms() const;
  /// This node's part of a virtual host's totals as a row of `member_totals`; empty when all
  /// figures are 0. Requires: the app runs.
  boost::json::object own_row(const std::string& vhost) const;

 private:
  struct Round;
  using RoundRef = std::shared_ptr<Round>;

  TotalValues own_values(const std::string& vhost) const;
  void later(const RoundRef& round, void (TotalsPoll::*next)(const RoundRef&));
  void ask(const RoundRef& round);
  void add_up(const RoundRef& round);
  bool step(Round& round);

  Node& node_;
  ClusterTotals totals_;
  SampledTimes times_;
  std::weak_ptr<Round> under_way_;
  Millis sampled_wall_ms_{0};
  metadata::QueueUid next_uid_{0};         ///< the catalogue's next uid at the previous poll
  std::set<std::string> was_unavailable_;  ///< vhosts with an unavailable queue at that poll
};

}  // namespace warren::server

#pragma once
// The totals of /overview and /vhosts. Unavailable queues count with their best copies, and make a
// total an estimate. The samples are those of the cluster's history that this node keeps.

#include <boost/json.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/http/lists/rows.h"
#include "node/http/server/call.h"
#include "node/stats/uncounted_queues.h"

namespace warren::http {

/// Owner: the call that it answers.
class ClusterSums {
 public:
  using Counts = std::function<bool(std::string_view vhost)>;
  using Then = std::function<void(const std::shared_ptr<const ClusterSums>&)>;
  /// Asks all members, and adds up the virtual hosts for which `counts` returns true. Errors are
  /// answered here. `parts` has the arguments of list_nodes that say what the caller needs.
  static void gather(const CallRef& call, const boost::json::object& parts, const Counts& counts,
                     const Then& then);

  ClusterSums(CallRef call, Counts counts, boost::json::object args, boost::json::array nodes,
              const server::UncountedQueues::Reports& reports);

  struct Totals : VhostTotals {
    std::uint64_t unavailable_queues{0};
    bool is_exact{true};
    /// The bytes of the unavailable queues, which no leader reports.
    broker::Figure unreported_bytes{};
  };
  Totals all() const;
  Totals of(const std::string& vhost) const;

  const boost::json::array& nodes() const { return nodes_; }  ///< the rows of list_nodes
  const NodeSums& sums() const { return sums_; }
  /// Adds `counts`, `unavailable_queues` and `absent_nodes` to an answer that is not exact.
  void explain_gaps(boost::json::object& answer, const Totals& totals) const;

 private:
  static void ask(const CallRef& call, const boost::json::object& parts, const Counts& counts,
                  const Then& then, bool may_repeat);
  static void add_estimates(const std::shared_ptr<ClusterSums>& sums, const Then& then);
  /// `whole` says that these are all virtual hosts, so the history includes deleted ones too.
  Totals complete(VhostTotals sums, const std::vector<std::string>& vhosts, bool whole) const;

  const CallRef call_;
  const Counts counts_;
  const boost::json::object args_;
  const boost::json::array nodes_;
  const std::vector<std::string> absent_;
  NodeSums sums_;
  server::UncountedQueues uncounted_;
  struct Estimate {
    broker::Figure messages, stored, consumers;
  };
  std::map<std::string, Estimate> estimates_;  ///< of the unavailable queues, by virtual host
};

}  // namespace warren::http

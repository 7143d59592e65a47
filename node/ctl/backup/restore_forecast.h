#pragma once
// Foresees what TTLs, length limits and dead-lettering would do during a restore: which restored
// messages would leave their queues, and which queues would lose live messages. It changes nothing.

#include <cstdint>
#include <map>
#include <ostream>
#include <set>
#include <string>
#include <vector>

#include "node/backup/backup_file.h"
#include "node/backup/departure_count.h"
#include "node/backup/files.h"
#include "node/ctl/backup/cluster_catalogue.h"

namespace warren::ctl {

class RestoreForecast {
 public:
  /// One queue of the backup with its target.
  struct Load {
    const backup::QueueSummary* saved{nullptr};
    backup::QueueName target;
    backup::Volume missing;  ///< still to be loaded
    bool unused{false};      ///< the target is known to hold no live messages
  };
  struct Outcome {
    /// For an inert target, these are the messages that would leave when it is activated.
    backup::DepartureCounts counts;
    bool inert{false};
    bool may_lose{false};  ///< messages may leave the target by themselves, now or later
  };

  RestoreForecast(ClusterLink& link, Progress& progress) : link_(link), progress_(progress) {}

  /// `live` and `imported` are the definitions of the cluster and of the plan, and `limits` comes
  /// from the dry run of their import. `stores` names the exchanges of both that keep messages.
  void set_definitions(const json::value& live, const json::value& imported,
                       const json::array& limits, std::set<backup::QueueName> stores);
  /// Reads the messages of the queues that have a limit or a TTL. `now_ms` is the cluster's time.
  Result<> count(const std::vector<Load>& loads, backup::InputFile& file,
                 backup::FrameReader& frames, std::uint64_t now_ms);
  /// Returns the queues that would lose live messages, each with the reason. Dead letters and due
  /// messages count only `with_forwarded`. Order: after count().
  Result<std::map<backup::QueueName, std::string>> endangered(const std::vector<Load>& loads,
                                                              bool with_forwarded);
  /// Fails if restored messages move on to a queue with a length limit that is down, because that
  /// queue cannot refuse them.
  Result<> check_limits_available();
  /// The queues that may send restored messages on to others. Order: after endangered().
  const std::set<backup::QueueName>& senders() const { return senders_; }

  const Outcome& outcome(const backup::QueueName& target) const { return outcomes_.at(target); }
  /// The sums over the targets that are not inert.
  backup::DepartureCounts total() const;
  /// Prints the counts of each target that has any, and names the inert targets.
  void print(std::ostream& out, bool dry_run) const;

 private:
  using Readings = std::map<backup::QueueName, backup::Volume>;

  Result<Readings> read_queues(const std::vector<backup::QueueName>& queues);
  bool may_send(const backup::QueueName& queue) const;

  ClusterLink& link_;
  Progress& progress_;
  json::value definitions_;  ///< of the cluster and of the plan together
  std::set<backup::QueueName> existing_, stores_;
  backup::LimitsByQueue limits_;
  std::map<backup::QueueName, Outcome> outcomes_;
  std::set<backup::QueueName> senders_;
  std::set<backup::QueueName> limited_;  ///< the queues with a length limit that they send to
};

/// Adds the counts to a row of a dry run, or to the result of a restore.
void add_counts(json::object& to, const backup::DepartureCounts& counts);

}  // namespace warren::ctl

#pragma once
// The queues into which a restore loads. They are compared with the cluster, and those that must
// not take their messages are refused before anything is changed.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "node/backup/restore_plan.h"
#include "node/ctl/backup/cluster_catalogue.h"
#include "node/ctl/backup/message_loader.h"
#include "node/ctl/backup/restore_forecast.h"

namespace warren::ctl {

struct RestoreAttempt {
  std::string key;  ///< names this file and these targets in the cluster
  std::string run;  ///< names this attempt and those that it continues
  bool is_resumed{false};
  bool continues{false};  ///< It resumes so soon that the targets may hold messages.
};

class RestoreTargets {
 public:
  struct Queue {
    const backup::QueueSummary* saved;
    std::uint32_t number;
    LoadTarget target;
    bool exists{false};
    std::string refusal{};

    backup::Volume missing_volume() const;
  };

  RestoreTargets(const Invocation& invocation, const RestoreAttempt& attempt, MessageLoader& loader,
                 const RestoreForecast& forecast)
      : invocation_(invocation), attempt_(attempt), loader_(loader), forecast_(forecast) {}

  /// Lists the queues of the plan in the order of loading, and returns the key of the restore.
  /// `live` has the definitions of the cluster.
  std::string plan(const backup::BackupSummary& summary, const backup::RestorePlan& plan,
                   const json::value& live);
  /// Asks the targets how much they hold, and how far earlier attempts have come.
  Result<> find(const ClusterCatalogue& catalogue);
  std::vector<RestoreForecast::Load> forecast_loads() const;
  /// `endangered` has the queues that would lose live messages. Requires: the forecast is counted.
  void judge(const ClusterCatalogue& catalogue,
             std::map<backup::QueueName, std::string> endangered);
  /// Errors: conflict, with the refused queues and the options that avoid the refusal.
  Result<> refusals() const;
  /// Sorts the queues by their names, and returns the action for each one.
  std::vector<json::object> preview_rows();

  std::vector<Queue>& queues() { return queues_; }
  const std::vector<Queue>& queues() const { return queues_; }

 private:
  bool is_unused(const Queue& queue) const;
  void judge(Queue& queue, const ClusterCatalogue& catalogue) const;

  const Invocation& invocation_;
  const RestoreAttempt& attempt_;
  MessageLoader& loader_;
  const RestoreForecast& forecast_;
  std::vector<Queue> queues_;
  std::map<backup::QueueName, std::string> endangered_;
};

}  // namespace warren::ctl

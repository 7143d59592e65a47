#pragma once
// The cluster's queues as a backup or a restore sees them, and the errors of single queues.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "node/backup/saved_queue.h"
#include "node/ctl/backup/progress.h"
#include "node/ctl/jobs/cluster_link.h"

namespace warren::ctl {

/// The cluster's durable queues and definitions at about one moment.
struct ClusterCatalogue {
  struct Queue {
    std::uint64_t uid{0};
    std::string type;
  };
  json::value facts;  ///< the result of backup_catalogue without its queues
  std::map<backup::QueueName, Queue> queues;

  /// The exchanges that keep messages.
  std::set<backup::QueueName> exchange_stores() const;
};

/// `restore` is the key of a restore, if any.
Result<ClusterCatalogue> read_catalogue(ClusterLink& link, const std::string& restore = {});

/// The error of one item in the result of read_contents or load_contents, if it has one.
std::optional<Error> item_error(const json::value& item);

/// The same error with the queue's name in its text.
Error about_queue(const backup::QueueName& queue, Error error);

}  // namespace warren::ctl

#pragma once
// Reads the definitions and the queues of a running cluster into a backup.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/backup/backup_file.h"
#include "node/backup/read_order.h"
#include "node/backup/selection.h"
#include "node/ctl/backup/cluster_catalogue.h"
#include "node/ctl/backup/progress.h"

namespace warren::ctl {

class ClusterReader {
 public:
  struct Options {
    backup::Selection selection;
    bool skip_unavailable{false};
  };
  ClusterReader(ClusterLink& link, backup::BackupWriter& writer, Progress& progress, Pace& pace,
                Options options);

  /// Writes the whole backup. `catalogue` is the moment at which it begins.
  Result<> run(const std::string& id, const ClusterCatalogue& catalogue);

 private:
  struct Queue {
    backup::SavedQueue saved;
    std::optional<std::uint32_t> number{};  ///< set when its section is written
    std::string follower{};                 ///< set for a large queue until its first visit ends
    bool large{false};
    bool given_up{false};
    std::uint64_t visited_end{1};  ///< its end at the last visit
  };
  /// One reading of a queue up to the end that it had when the visit began.
  struct Visit {
    Queue* queue;
    std::uint64_t until{0};  ///< 0 until the first answer
    std::uint64_t messages{0};
    /// The queues that a route leaves out have the message, so they must be read after this visit.
    bool has_routes{false};
    bool done{false};
    broker::SliceTransfers received{};  ///< the receipts of the messages below `until`
  };

  Result<json::value> definitions();
  void add_queues(const ClusterCatalogue& catalogue, json::value definitions);
  Result<> check_covered(const ClusterCatalogue& first, const ClusterCatalogue& last) const;
  void look_at_sizes();
  Result<> read_pending();
  Result<> read(std::vector<Visit>& visits);
  Result<json::value> ask_for(const std::vector<Visit>& visits);
  Result<> take(Visit& visit, const json::value& item, std::string_view bytes);
  Result<> give_up(Visit& visit, const Error& error);
  std::uint64_t next_of(const Queue& queue) const;

  ClusterLink& link_;
  backup::BackupWriter& writer_;
  Progress& progress_;
  Pace& pace_;
  const Options options_;
  backup::ReadOrder order_;
  std::map<backup::QueueName, Queue> queues_;
  std::uint64_t expected_messages_{0};
  std::optional<Millis> patience_ms_;
};

}  // namespace warren::ctl

#pragma once
// An operator who backs up one queue again and again, and restores the first finished backup into
// another queue. It runs the shipped jobs of node/queues/contents on random nodes, in small slices.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "node/backup/backup_file.h"
#include "node/queues/contents/contents_jobs.h"
#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

/// It begins backups from its construction until the traffic ends, and repeats each failed step.
class BackupTaker {
 public:
  /// With `on_request`, only save() and restore() begin any work.
  enum class Timing : std::uint8_t { periodic, on_request };

  BackupTaker(Site& site, Scene& scene, QueueId queue, Timing timing = Timing::periodic);

  /// These require is_done(). All but the first refer to the last backup.
  void save();
  void restore();
  const Backup& saved() const { return scene_.history.backups.at(saved_); }
  broker::Position end() const { return request_.until; }
  /// The queue's uid, end and transfers, as the tool finds them in the file.
  const backup::QueueSummary& summary() const { return summary_; }
  const std::map<broker::Position, MessageId>& positions() const { return positions_; }

  QueueId queue() const { return queue_; }
  bool is_done() const { return !is_reading_ && loaded_ == slices_to_load_.size(); }

 private:
  using Step = std::function<Result<broker::ContentsStep>()>;

  void tick();
  void begin_backup();
  void read_slice(whole_nodes::App& app);
  void take_slice(broker::ReadOutcome outcome);
  void load_saved_slices();
  void load_slice(whole_nodes::App& app);
  /// Steps a job on the node until it ends, and calls `done` unless the attempt has been given up.
  void run_job(whole_nodes::App& app, Step step, std::function<void()> done);
  void continue_job(whole_nodes::App& app, std::uint64_t attempt, Step step,
                    std::function<void()> done);

  Site& site_;
  Scene& scene_;
  const QueueId queue_;
  const Timing timing_;
  std::size_t saved_{0};  ///< an index in the history
  std::uint64_t attempt_{0};
  Micros next_at_;  ///< of the next backup, or of the next attempt if this one has no result
  bool is_reading_{false};
  Backup backup_;
  metadata::QueueUid uid_{0};
  backup::QueueSummary summary_;
  std::map<broker::Position, MessageId> positions_;
  broker::ReadRequest request_;
  std::deque<std::string> slices_;
  std::deque<std::string> slices_to_load_;  ///< A load that was given up may still point into them.
  std::size_t loaded_{0};
  std::uint64_t restores_{0};
};

}  // namespace warren::simulation::combined

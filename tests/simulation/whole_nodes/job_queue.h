#pragma once
// A queue of jobs with its publishers and workers, which stay connected. A broken promise to one of
// these clients throws a Violation.

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/whole_nodes/site.h"

namespace warren::simulation::whole_nodes {

enum class QueueKind : std::uint8_t {
  quorum,
  classic,
  durable_auto_delete,
  transient,
  transient_auto_delete,
  exclusive,
  stream,  ///< It needs Workers::one.
};

enum class Workers : std::uint8_t {
  one,
  competing,      ///< Each node has a worker.
  single_active,  ///< Each node has a worker, and the first one must stay the active one.
  exclusive,      ///< One worker has exclusive access, and others try to subscribe.
};

struct QueueUsage {
  QueueKind kind{QueueKind::quorum};
  Workers workers{Workers::one};
  bool auto_ack{false};
  std::int32_t copies{0};  ///< 0 stands for the default.
};

/// It must be destroyed before the node of one of its clients stops.
class JobQueue {
 public:
  /// Declares the queue on `home`, and runs the world until all clients are at work. The first
  /// worker connects to `first_node`, which is also the home of an exclusive queue. No client
  /// connects to `avoided`.
  JobQueue(std::string name, QueueUsage usage, Machine& home, Machine& first_node,
           const Machine* avoided = nullptr);
  ~JobQueue();

  /// If the worker has exclusive access, another one tries to subscribe through this node.
  void add_rival(Machine& machine);
  /// Waits until each publisher has a new confirm, and all jobs that are confirmed by then have
  /// run.
  void await_jobs();
  void stop_publishing() { is_publishing_ = false; }
  /// Ends the publishing, and checks that no job is left in the queue, or that a stream has all.
  void finish();

 private:
  class Participant;
  class Publisher;
  class Worker;

  void await_ready(const Participant& client) const;
  void require_connected(const Participant& client) const;
  void require_all_connected() const;
  void await_confirmed_jobs();
  void note_run(std::uint64_t job, const Worker& worker);

  Site& site_;
  const std::string name_;
  const QueueUsage usage_;
  bool is_publishing_{false};
  std::uint64_t last_job_{0};
  std::set<std::uint64_t> outstanding_;  ///< the confirmed jobs that have not run
  std::map<std::uint64_t, const Machine*> ran_on_;
  std::vector<std::unique_ptr<Publisher>> publishers_;
  std::vector<std::unique_ptr<Worker>> workers_, rivals_;
};

}  // namespace warren::simulation::whole_nodes

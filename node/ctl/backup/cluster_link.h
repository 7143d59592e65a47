#pragma once
// The calls of a backup or a restore. Each may be repeated without harm, so a call that fails is
// made again, through another member when the node does not answer.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/backup/saved_queue.h"
#include "node/ctl/backup/progress.h"
#include "node/ctl/invocation/context.h"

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

/// Limits how long one step is repeated.
class Patience {
 public:
  Patience(Surroundings& world, Progress& progress, Millis limit_ms)
      : world_(world), progress_(progress), limit_ms_(limit_ms) {}
  /// Pauses and returns true if the step should be repeated after this error.
  bool retry(const Error& error);
  /// The step has made progress, so the limit begins anew.
  void renew() { failing_since_.reset(); }

 private:
  Surroundings& world_;
  Progress& progress_;
  Millis limit_ms_;
  std::optional<SteadyTime> failing_since_;
};

class ClusterLink {
 public:
  static constexpr Millis kCallMs = 20'000;

  /// Requires: `context` is connected.
  ClusterLink(Context& context, Invocation invocation, Progress& progress);

  /// Calls `preferred` if it is given and answers, else the node in use.
  Result<json::value> call(const std::string& method, const json::object& args,
                           const std::string& preferred = {}, Millis deadline_ms = kCallMs);
  /// Makes one attempt with a short deadline, for calls whose failure is no obstacle.
  Result<json::value> try_call(const std::string& method, const json::object& args,
                               json::array* rows = nullptr);
  /// Also learns the members to fall back on. `restore` is the key of a restore, if any.
  Result<ClusterCatalogue> catalogue(const std::string& restore = {});

  Patience patience(std::optional<Millis> limit_ms = {}) const;
  /// The node that answered the last call.
  const std::string& answered_by() const { return answered_by_; }

 private:
  transport::ControlClient* client_of(const std::string& node);
  void change_node();

  Surroundings& world_;
  Invocation invocation_;
  Progress& progress_;
  std::string cluster_id_, node_, answered_by_;
  std::vector<std::string> members_;
  std::map<std::string, std::unique_ptr<transport::ControlClient>> clients_;
  std::set<std::string> avoided_;  ///< nodes that have failed, and are not preferred again
};

/// The error of one item in the result of read_contents or load_contents, if it has one.
std::optional<Error> item_error(const json::value& item);

/// The same error with the queue's name in its text.
Error about_queue(const backup::QueueName& queue, Error error);

}  // namespace warren::ctl

#pragma once
// Repairs many damaged queues with one command, as damage to a shared body makes necessary. Pure.
// Owner: the broker's thread; a batch lives until its last repair has ended.

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/queues/logs/queue_repair.h"

namespace warren::queue_logs {

/// The token that stands for the tokens of these queues, which are listed by name.
std::string token_of_all(const std::map<std::string, std::string>& tokens);

class RepairBatch : public std::enable_shared_from_this<RepairBatch> {
 public:
  /// Each repair holds elections and reads its whole queue.
  static constexpr std::size_t kRepairsAtOnce = 16;

  struct Item {
    metadata::QueueDef def;
    std::string token;  ///< of the queue's RepairPlan
  };
  /// Called with the number of an item when its repair has ended.
  using Each = std::function<void(std::size_t, const Result<void>&)>;

  /// A repair that fails does not stop the others. `done` is called after the last call of `each`.
  static void run(QueueRepair& repair, std::vector<Item> items, Each each,
                  std::function<void()> done);

 private:
  explicit RepairBatch(QueueRepair& repair) : repair_(repair) {}
  void start_more();

  QueueRepair& repair_;
  std::vector<Item> items_;
  Each each_;
  std::function<void()> done_;
  std::size_t started_{0}, ended_{0};
  bool starting_{false};
};

}  // namespace warren::queue_logs

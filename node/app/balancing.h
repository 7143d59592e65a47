#pragma once
// This node's part in the balancing of the cluster. Every node answers the balancer and obeys the
// operators' controls, and the metadata's leader also runs the balancer. Owner: NodeCore.

#include <cstdint>
#include <memory>
#include <optional>

#include "base/scheduler.h"
#include "cluster/balancing/balancer.h"
#include "node/app/balancing_agent.h"

namespace warren::config {
struct Settings;
}

namespace warren::server {

struct AppIdentity;

class Balancing {
 public:
  struct Links {
    Scheduler& loop;
    Logger& log;
    const config::Settings& settings;
    const AppIdentity& identity;
    BalancingAgent::Links parts;
    balancing::RunInBackground run_in_background;
  };

  explicit Balancing(Links links);

  /// Call every 500 ms while the queues run.
  void tick();
  /// The answer to balancing::kReportMethod. Requires: the queues run.
  balancing::Report answer(const balancing::Request& request);

  /// Null unless this node leads the metadata of a cluster with several disc nodes.
  balancing::Balancer* balancer();
  /// The balancer's last news, which is about two seconds old; empty while none is heard.
  const balancing::Summary& summary() const { return summary_; }
  /// Call before an operator moves the queue's leader or changes its copies. `relieved` is the
  /// node that loses a copy, or 0.
  void note_move_by_hand(metadata::QueueUid uid, std::uint64_t relieved = 0);
  std::uint64_t memory_bytes() const { return memory_->used(); }

 private:
  const metadata::Catalogue& catalogue() const;
  void observe();
  void store_holds();
  void expire_advice();
  void ask(std::uint64_t member, const balancing::Request& request,
           std::function<void(Result<balancing::Report>)> answer);

  const Links links_;
  const std::shared_ptr<char> life_{std::make_shared<char>()};
  const std::shared_ptr<MemoryAccount> memory_{std::make_shared<MemoryAccount>()};
  const BalancingAgent agent_{links_.parts};
  balancing::CalmWatch calm_;
  balancing::Balancer::Options options_;
  balancing::Summary summary_;
  int ticks_without_advice_{0};
  /// The holds that were made on this node. It stores them again if another node overwrites them.
  balancing::Holds holds_;
  bool is_storing_holds_{false};
  std::optional<balancing::Balancer> balancer_;
};

}  // namespace warren::server

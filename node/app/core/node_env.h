#pragma once
// The surroundings of a node's broker, including its view of the cluster. Pure. Owner: NodeCore.

#include <functional>
#include <string>
#include <vector>

#include "base/scheduler.h"
#include "node/app/core/pending_estimates.h"
#include "node/broker/broker.h"

namespace warren::server {

class NodeCore;

class NodeEnv final : public broker::BrokerEnv {
 public:
  NodeEnv(NodeCore& core, Scheduler& loop) : core_(core), loop_(loop) {}

  // ---- broker::ClusterView
  Millis dead_for_ms(std::uint64_t member) const override;
  bool is_unlinked(std::uint64_t member) const override;
  bool disc_stalls(std::uint64_t member) const override;
  bool is_stopping(std::uint64_t member) const override;
  bool rests(std::uint64_t member) const override;
  std::string member_name(std::uint64_t member) const override;
  std::uint64_t used_elsewhere(std::string_view kind, std::string_view name) const override;
  void estimate_queue(std::uint64_t uid, const OnEstimate& done) override;
  bool lacks_majority() const override;
  bool may_be_behind() const override;
  void catch_up(std::function<void(bool)> done) override;
  metadata::Freshness freshness() const override;
  void await_freshness(std::function<void()> again) override;

  // ---- broker::BrokerEnv
  Millis wall_ms() const override { return loop_.wall_ms(); }
  Millis steady_ms() const override { return loop_.steady_ms(); }
  std::int64_t steady_us() const override;
  Millis running_ms() const override;
  void random(std::span<char> into) override;
  void propose(std::vector<metadata::Command> commands,
               std::function<void(std::vector<Result<void>>)> done,
               const Requester& requester) noexcept override;
  broker::QueueStores& stores() override;
  void want_turn() override { loop_.want_turn(); }
  void in_slices(std::string_view cause, std::function<bool()> step) override;
  Logger& log() override;

 private:
  NodeCore& core_;
  Scheduler& loop_;
  PendingEstimates estimates_;
};

}  // namespace warren::server

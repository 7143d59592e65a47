#pragma once
// Records the broker's own counters of each queue, and the end of each queue, after every turn.
// Four times a second, it also lets each served queue check its own invariants.

#include <map>
#include <memory>
#include <set>
#include <utility>

#include "tests/simulation/combined/checker/history.h"
#include "tests/simulation/whole_nodes/inspector.h"

namespace warren::simulation::combined {

/// Requires: it outlives the nodes.
class AccountWatch final : public whole_nodes::Inspector {
 public:
  explicit AccountWatch(History& history) : history_(history) {}

 private:
  /// One node's view of one queue.
  struct View {
    metadata::QueueUid uid{0};
    std::weak_ptr<broker::ServedQueue> served;
    std::size_t account{0};  ///< the index of the served queue's record
  };
  struct Node {
    whole_nodes::App* app{nullptr};
    std::map<QueueId, View> views{};
    Micros audit_at{0};
  };

  server::Instruments equip(const whole_nodes::Machine&, broker::BrokerOptions&) override {
    return {};
  }
  void on_assembled(const whole_nodes::Machine& machine, whole_nodes::App& app) override;
  void after_turn(const whole_nodes::Machine& machine) override;
  void on_pipe_frame(std::string&) override {}
  void on_store_failed(const whole_nodes::Machine& machine, const Error& why) override;

  void record(QueueId queue, View& view, const std::shared_ptr<broker::ServedQueue>& served,
              Micros now);

  History& history_;
  std::map<int, Node> nodes_;
  std::set<metadata::QueueUid> ended_;
};

}  // namespace warren::simulation::combined

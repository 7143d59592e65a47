#pragma once
// The orderly stop of a node's core. It hands the leaderships over, waits for the node's debts, and
// writes what is pending. Pure. Owner: NodeCore.

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "base/turn/debts.h"

namespace warren::server {

class NodeCore;

class StopSequence {
 public:
  explicit StopSequence(NodeCore& core) : core_(core) {}

  /// Work that a stop must not cut short is registered here.
  Debts& debts() { return debts_; }
  /// Names the debts that the stop has given up, if messages may be lost by that; else empty.
  const std::string& given_up() const { return given_up_; }

  /// From now on, the time limit of the stop counts anew whenever the queues have written more of
  /// their backlogs. `on_renewed` is told of that twice a second at most.
  void outlast_backlogs(std::function<void()> on_renewed) { on_renewed_ = std::move(on_renewed); }

  void begin(std::function<void()> done);
  bool has_begun() const { return has_begun_; }
  /// Both require has_begun().
  void after_turn();
  void after_tick();

 private:
  void add_client_debts();
  void add_queue_debts();
  void start_waiting();
  void renew_limit_if_writing();
  void report(const Debts::List& left);
  void finish();

  NodeCore& core_;
  Debts debts_;
  std::string given_up_;
  std::function<void()> done_, on_renewed_;
  std::uint64_t unwritten_{0};  ///< the messages in the backlogs at the last tick
  int renewals_{0};
  bool has_begun_{false};
  bool has_started_waiting_{false};
  int ticks_{0};
  std::uint64_t cut_sessions_{0};  ///< were dropped before their last input had been handled
};

}  // namespace warren::server

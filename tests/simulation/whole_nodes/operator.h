#pragma once
// The commands of an operator. Each runs the world until the command has ended, and throws a
// Violation if a command fails that the manual promises to work.

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "tests/simulation/whole_nodes/site.h"

namespace warren::simulation::whole_nodes {

class Operator {
 public:
  explicit Operator(Site& site) : site_(site) {}

  /// Starts all machines for the first time, and declares the queues.
  void install();
  /// Declares the queues that do not exist.
  void declare_queues(Machine& through);
  /// Changes the metadata, or throws `invariant`.
  void apply(const char* invariant, Machine& through, const metadata::Command& command);

  /// The number of nodes that the metadata and all queues can lose, as `cluster_status` counts it.
  std::size_t can_lose(Machine& asked);
  /// Whether `rabbitmqctl explain zone` says that the cluster survives the loss of the zone.
  bool can_lose_zone(Machine& asked, const std::string& zone);
  /// `rabbitmq-queues check_if_node_is_quorum_critical`, without its question about lagging copies.
  static bool is_quorum_critical(const Machine& machine);

  /// `rabbitmqctl stop`. Returns whether the node has left no vote behind that the others need.
  bool stop(Machine& machine);
  /// `rabbitmq-upgrade drain`. Returns whether the node has handed everything over.
  bool drain(Machine& machine);
  Result<std::string> go_on_alone(Machine& machine);
  /// Ends the process, types `rabbitmqctl force_boot` and starts the node.
  static void force_boot(Machine& machine);
  /// `rabbitmqctl force_recover`
  void force_recover();
  /// `rabbitmqctl stop_app` and `force_reset`
  void force_reset(Machine& machine);
  /// `rabbitmqctl forget_cluster_node`
  void forget(Machine& through, const std::string& node_id);

  /// Throws `invariant` unless each of these queues confirms a new message through each of the
  /// machines that takes clients, and the metadata accepts a change.
  void expect_service(const char* invariant, const Machines& through,
                      std::span<const std::string_view> queues = kQueues);
  /// Waits until these machines are the members, all in good standing and with all their votes.
  void await_whole(const Machines& members);
  /// Cuts the power of all machines, starts them, and reads every confirmed message.
  void restart_and_read_all();
  /// Runs the world until `obstacle` returns an empty text, or throws `invariant` with that text.
  void await(const char* invariant, const std::function<std::string()>& obstacle);

 private:
  /// Begins a command in the machine's process, and waits for its result.
  template <class Value>
  Result<Value> run(Machine& machine,
                    std::function<void(Process&, std::function<void(Result<Value>)>)> command);

  Site& site_;
};

}  // namespace warren::simulation::whole_nodes

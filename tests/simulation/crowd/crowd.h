#pragma once
// A cluster with very many queues on machines of finite speed, its operator and its clients. The
// catalogue is one list that every node hears after a moment.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/metadata/catalogue.h"
#include "tests/simulation/world/world.h"

namespace warren::simulation {

class CrowdNode;

struct CrowdOptions {
  std::uint64_t queues{1'000};
  std::uint64_t nodes{3};
  std::int64_t slowdown{1};  ///< all work takes this many times longer
  std::uint64_t seed{1};
  std::uint64_t joined{0};  ///< the nodes that are members at first; 0 = all
  bool has_witness{false};  ///< the last node is one, and the queues have two copies
  bool has_zones{false};    ///< the nodes are in three zones, in turn
  /// Without brokers the nodes run only the Raft groups, which takes a fraction of the memory.
  bool has_brokers{true};
  bool traces{false};  ///< the nodes print their logs
};

/// Nodes are numbered from 1. A wait that does not end in time throws a Violation, and so does a
/// refused publish.
class Crowd {
 public:
  explicit Crowd(const CrowdOptions& options);
  ~Crowd();

  // ---- the operator
  /// Declares all queues through node 1, which leads as many of them as it can.
  void import_queues();
  void kill(std::uint64_t id);
  void start(std::uint64_t id);
  void freeze(std::uint64_t id, Micros length);
  /// Cuts the node off from all others, or ends that.
  void isolate(std::uint64_t id, bool isolated);
  void join(std::uint64_t id);
  /// Puts the node into maintenance mode, and waits until it leads nothing.
  void drain(std::uint64_t id);
  /// Asks the leader of every queue at once to hand over to `heir`.
  void move_all_leaders_to(std::uint64_t heir);

  // ---- clients
  /// Publishes one message to all queues, and returns the time until it is confirmed.
  Micros publish_to_all(std::uint64_t through);
  /// From now on, publishes a message to each of these queues whenever the last one is confirmed.
  void keep_busy(std::uint64_t through, const std::vector<std::uint64_t>& queues);
  /// The longest wait of a busy queue since the last call.
  Micros take_longest_pause();

  // ---- checks
  void run(Micros length) { world.run(world.now() + length); }
  /// Returns the time until `is_done` held.
  Micros await(const std::string& what, const std::function<bool()>& is_done);
  /// Waits until every queue has a leader, and every running node's copy is complete and votes.
  Micros await_recovery();
  /// Checks that every queue that is not busy holds exactly the confirmed messages.
  void check_messages();
  std::size_t leaders_on(std::uint64_t id);
  /// The processor time of all nodes so far, at full speed.
  Micros work_us() const;

  // ---- for the nodes
  struct Change {
    std::vector<metadata::Command> commands;
    std::uint64_t node{0}, life{0};  ///< the proposer
    std::function<void(std::vector<Result<void>>)> done{};
  };
  void agree(Change change);
  CrowdNode& node(std::uint64_t id) { return *nodes_.at(id - 1); }
  bool are_linked(std::uint64_t one, std::uint64_t other);

  const CrowdOptions options;
  World world;
  std::deque<Change> changes;

 private:
  class Client;

  metadata::PutMember member(std::uint64_t id) const;
  std::vector<std::uint64_t> founders_of(std::uint64_t uid) const;
  void tell_links(std::uint64_t id, bool up);
  bool has_recovered(std::uint64_t uid);
  std::string describe(std::uint64_t uid);

  std::vector<std::unique_ptr<Client>> clients_;  // They outlive the batches that the nodes hold.
  std::vector<std::unique_ptr<CrowdNode>> nodes_;
  std::set<std::uint64_t> isolated_, busy_;
  std::uint64_t confirmed_{0};  ///< messages to all queues
};

}  // namespace warren::simulation

#pragma once
// The promises of the metadata's group that sessions rely on, given by the catalogue's list. The
// proposals of a node keep their order, and are answered when the reachable nodes have applied
// them. A node without a majority answers with an error, and its proposal may still take effect.

#include <array>
#include <deque>
#include <functional>
#include <vector>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::Proposals {
 public:
  using Done = std::function<void(std::vector<Result<void>>)>;

  explicit Proposals(Queues& all);

  void propose(Host& host, std::vector<metadata::Command> commands, Done done);
  void catch_up(Host& host, std::function<void(bool)> done);
  Millis dead_for_ms(const Host& host, NodeId other) const;
  /// The first host that has a majority counts as the metadata's leader.
  bool leads(const Host& host) const;
  /// The host's process has ended. Its oldest open proposals may have reached the others.
  void stopped(const Host& host);
  /// Drops what the destructors of that process have proposed.
  void forget(const Host& host) { node(host).open.clear(); }

 private:
  struct Open {
    std::vector<metadata::Command> commands;
    Done done;
    Micros since;
  };
  struct Node {
    std::deque<Open> open;
    std::array<Micros, kHosts> trusted_at{};  ///< when it last did not suspect each other host
  };

  Node& node(const Host& host) { return nodes_[static_cast<std::size_t>(host.slot)]; }
  void place(const Host& host, metadata::QueueDef& def) const;
  void commit_soon(Host& host);
  void commit(Host& host);
  /// Calls `then` on the host when `ready` holds or the patience has ended, unless the host stops.
  void await(Host& host, std::function<bool()> ready, std::function<void()> then, Micros since);
  void watch_suspicions();

  Queues& all_;
  std::array<Node, kHosts> nodes_;
};

}  // namespace warren::simulation

#pragma once
// Streams, delayed and deduplicating exchanges, a deduplicating queue and idle queues, with their
// clients. These queues keep their messages until all nodes have restarted, and are read then.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/broker/broker.h"
#include "tests/simulation/queues/queue_contents.h"

namespace warren::simulation {

/// Requires: no wall clock jumps, and no copy is lost for good.
class QueueKinds {
 public:
  /// Adds the declares of everything to `commands`. They name the hosts 1 to `hosts`.
  QueueKinds(World& world, std::uint64_t seed, std::uint64_t hosts,
             std::vector<metadata::Command>& commands);
  ~QueueKinds();

  /// The Raft groups of all these queues, and of the exchanges' own queues.
  const std::vector<metadata::QueueUid>& groups() const { return groups_; }

  /// From now on, delayed messages are also cancelled and released.
  void add_delay_operator();

  /// The process of a host has started, or is about to end.
  void connect(int slot, broker::Broker& broker);
  void disconnect(int slot);
  /// One client of that host publishes or reads, unless its queue is idle at this time.
  void act(int slot);
  /// Names a publish without an answer; "" when there is none.
  std::string unanswered() const;

  void begin_final_read();
  /// The clients of that host consume and acknowledge whatever is there.
  void read_all(int slot);
  /// Names a confirmed message that the final read has not delivered yet; "" when there is none.
  std::string missing() const;
  /// How many messages the final read delivered, by the name of the queue, and how often the
  /// operator got each answer.
  std::map<std::string, std::uint64_t> read() const;

 private:
  struct Kind;
  class Channel;

  World& world_;
  std::vector<std::unique_ptr<Kind>> kinds_;
  std::vector<metadata::QueueUid> groups_;
  std::map<int, std::vector<std::unique_ptr<Channel>>> channels_;
  std::uint32_t next_publisher_{1};
};

}  // namespace warren::simulation

#pragma once
// Lets this node's readers use its copy of a stream that another node leads. Owner: QueueGroups,
// until the copy ends or is opened again.

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "cluster/membership/standing.h"
#include "node/queues/logs/log_reads.h"
#include "node/queues/stream/stream_machine.h"

namespace warren::queue_logs {

class FollowedStream final : public broker::StreamCopy {
 public:
  struct Links {
    replica::ReplicaNode& replica;
    broker::StreamMachine& machine;
    const membership::Standings& standings;
    raft::NodeId self;
    std::function<void()> want_reads;  ///< asks for a call of add_reads()
    std::function<void(const std::string&)> on_fault{};
  };
  FollowedStream(Links links, metadata::QueueUid uid, std::uint64_t term)
      : links_(std::move(links)), uid_(uid), term_(term), index_(links_.machine.index()) {}

  /// Gives the wanted reads to the scheduler of this turn.
  void add_reads(ReadScheduler& scheduler);

  std::shared_ptr<const broker::StreamIndex> index() const override { return index_; }
  void listen(std::weak_ptr<broker::StreamCopyListener> listener) override;
  bool is_valid() const override;
  bool is_healthy() const override;
  void read(broker::LogIndex entry) override;
  void refresh() override;
  void on_fault(const std::string& cause) override { links_.on_fault(cause); }

 private:
  const Links links_;
  const metadata::QueueUid uid_;
  const std::uint64_t term_;
  const std::shared_ptr<const broker::StreamIndex> index_;
  std::weak_ptr<broker::StreamCopyListener> listener_;
  LogReads reads_;
  std::uint64_t stream_bytes_{0};  ///< at the last call of add_reads()
};

}  // namespace warren::queue_logs

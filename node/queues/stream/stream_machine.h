#pragma once
// The state machine of a stream on each member of its group: an index over a log whose chunks stay
// until retention removes them. Owner: the group's ReplicaNode.

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "cluster/replica/state_machine.h"
#include "node/queues/stream/stream_copy.h"
#include "node/queues/stream/stream_index.h"

namespace warren::broker {

/// Invariants: as replica::StateMachine; a record that cannot be read stops the node through the
/// hook.
class StreamMachine final : public replica::StateMachine {
 public:
  using Unreadable = std::function<void(const Error&)>;
  /// Reports that `count` references were dropped to make room. `numbers` names their kind.
  using Dropped = std::function<void(std::string_view numbers, std::size_t count)>;
  explicit StreamMachine(Unreadable unreadable, Dropped dropped = {})
      : unreadable_(std::move(unreadable)), dropped_(std::move(dropped)) {}

  bool followers_wait() const override { return false; }
  bool is_read_on(raft::NodeId node) const override { return is_read_on_ && is_read_on_(node); }
  void apply(const replica::Command& command) override;
  void checkpoint(replica::RowSink& rows) override;
  std::vector<raft::Index> live() const override { return {}; }
  raft::Index live_from() const override;
  std::shared_ptr<const IndexSet> live_set() const override;
  Result<void> restore(const replica::RowSource& rows, raft::Index index) override;

  const std::shared_ptr<StreamIndex>& index() const { return index_; }
  /// Counts the references and stored offsets in the account, which outlives the machine.
  void charge_to(MemoryAccount* account) { index_->sequences().set_account(account); }
  /// The listener hears of each chunk that readers can get.
  void set_listener(std::weak_ptr<StreamCopyListener> listener) { listener_ = std::move(listener); }
  /// The leader supplies the answers of is_read_on().
  void set_reading_nodes(std::function<bool(raft::NodeId)> is_read_on) {
    is_read_on_ = std::move(is_read_on);
  }

 private:
  void apply_record(const replica::Command& command);
  void charge_references();
  void follow(std::string_view step, LogIndex entry);
  void track(StreamRecord kind, std::string_view reference, std::optional<std::uint64_t> value,
             LogIndex entry, std::uint64_t arrived_ms = 0);

  const Unreadable unreadable_;
  const Dropped dropped_;
  std::weak_ptr<StreamCopyListener> listener_;
  std::function<bool(raft::NodeId)> is_read_on_;
  std::shared_ptr<StreamIndex> index_{std::make_shared<StreamIndex>()};
  MemoryCharge charge_;
};

}  // namespace warren::broker

#pragma once
// The part of a load that is particular to a queue, including that of a delayed exchange.

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "node/queues/contents/slice_loader.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {

/// A restore appends after the queue's last message, also if a limit refuses publishes.
/// Invariants of a mirror: 1. its next position is the one up to which it has loaded its source;
/// 2. all its messages are ready, and count as delivered before.
class QueueLoader final : public SliceLoader {
 public:
  QueueLoader(Queue& queue, LoadRequest request);

 private:
  /// The messages of one log record.
  struct Batch {
    PublishBatchRef batch;
    std::vector<RecordRef> records;
    codec::ReturnedMessages counts;  ///< by their positions in this queue
    bool delivered{false};           ///< they may have been delivered before
    Position source_next{0};
  };

  Result<ContentsStep> check_queue() override;
  Position loaded() override;
  Result<void> check_mirror() override;
  Result<ContentsStep> follow_removals(ContentsSource& own) override;
  Result<std::size_t> add_record(SliceWalk& walk) override;
  void add_receipt(const codec::TransferReceipt& receipt) override;
  QueueLog* log() override { return state_.ledger.log(); }
  std::uint64_t confirm(PublishBatch& batch, std::span<const RecordRef> records) override;

  Result<void> find_targets();
  void set_route(codec::Returns& mark, Position source_position) const;
  void list_gone();
  Result<void> remove_some(ContentsSource& own);
  void follow_failures();
  Batch gather(SliceWalk& walk, Position first);
  codec::Returns returns_here(const ContentsSlice::Returned& returned, const MessageView& m,
                              Position here) const;
  std::vector<std::uint8_t> make_ready(const Batch& loaded, Position first);
  void set_aside(Position p, const codec::Returns& returns, const MessageView& m);
  Result<void> check_room(std::uint64_t count, std::uint64_t bytes);
  std::uint64_t count_leaving(Position end);
  void changed();

  Queue& queue_;
  QueueState& state_;
  std::vector<metadata::QueueUid> target_uids_;  ///< for the targets of the slice's routes
  bool listed_{false};
  std::vector<Range> gone_;  ///< still to be removed, in descending order
  RunWalk removing_;         ///< gives the sizes of the messages that are removed
};

}  // namespace warren::broker

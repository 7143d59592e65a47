#pragma once
// The part of a load that is particular to a stream.

#include <cstddef>
#include <span>

#include "node/queues/contents/slice_loader.h"
#include "node/queues/stream/stream_queue.h"

namespace warren::broker {

/// Chunks keep their times and segments. They also keep their offsets, unless the stream has other
/// messages than those of the source.
class StreamLoader final : public SliceLoader {
 public:
  StreamLoader(StreamQueue& stream, LoadRequest request);

 private:
  Result<ContentsStep> check_queue() override;
  Position loaded() override;
  Result<void> check_mirror() override;
  Result<ContentsStep> follow_removals(ContentsSource& own) override;
  Result<std::size_t> add_record(SliceWalk& walk) override;
  void add_receipt(const codec::TransferReceipt& receipt) override;
  QueueLog* log() override { return &stream_.log_; }
  std::uint64_t confirm(PublishBatch& batch, std::span<const RecordRef> records) override;

  void follow_retention();
  void load_tracking();
  bool would_drop_segment(const Chunk& chunk, std::size_t bytes);

  StreamQueue& stream_;
  std::uint64_t stream_bytes_{0};  ///< with the chunks of this load, which the index gets later
};

}  // namespace warren::broker

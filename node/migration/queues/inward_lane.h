#pragma once
// Moves a queue's messages from the old broker into this cluster, with the loader of restores.
// Pure.

#include <deque>
#include <string>
#include <vector>

#include "node/cluster_access/slice_loads.h"
#include "node/migration/queues/arrival.h"
#include "node/migration/queues/lane.h"

namespace warren::migration {

/// A load whose outcome is unknown is repeated until it succeeds, even after the channel has
/// ended. Another lane would otherwise give its positions to other messages, which the queue would
/// then skip.
class InwardLane final : public Lane {
 public:
  InwardLane(Context& context, LaneLinks& links, LaneOptions options, Tally& tally,
             const metadata::QueueDef& target);

 private:
  struct Batch {
    ArrivalBatch messages;
    std::vector<std::uint32_t> fingerprints;
    std::uint32_t repeats{0};
  };

  void on_locked() override { locked_ = true; }
  void on_message(const shovel::Incoming& message) override;
  void advance() override;
  std::size_t held_bytes() const override;
  bool awaits_answer() const override { return first_is_sent_; }

  void on_loaded(const Result<Loaded>& loaded);
  void complete_first();

  const metadata::QueueUid uid_;
  ArrivalRules rules_;
  std::deque<Batch> batches_;
  std::uint64_t next_{0};  ///< the position of the first batch; 0 until the queue has told it
  bool locked_{false}, loading_{false}, first_is_sent_{false};
  bool asks_position_{true};
  bool first_is_in_doubt_{false};  ///< one of its loads may still be running
  Millis retry_at_{0};
  std::string unfit_;  ///< describes the message after the last batch, if it cannot move
  Lifetime lifetime_;
};

}  // namespace warren::migration

#pragma once
// Decides how far the watermarks run ahead of the deliveries. A delivery within that window does
// not wait for the disc, but a crash marks every message in it as redelivered. Owned by a
// QueueState.

#include <cstdint>
#include <memory>
#include <vector>

#include "node/queues/queue/ready_index.h"
#include "node/queues/queue/run_table.h"

namespace warren::broker {

class Consumers;
struct QueueState;

/// Takes one pointer until a durable queue has a consumer or a basic.get.
class DeliveryWindow {
 public:
  /// The window is between these multiples of the messages that the consumers can hold.
  static constexpr std::uint64_t kLeastMultiple = 4, kMostMultiple = 16;
  /// The window of basic.get is between 1 and this. That of fast consumers can always reach it.
  static constexpr std::uint32_t kMostForGet = 64;
  /// Within those limits, the window has the messages that the clients take in this time.
  static constexpr Millis kLookAheadMs = 20;

  /// Returns how many of `count` new messages their own record should put below the watermark.
  std::uint64_t room_for(QueueState& state, const Consumers& consumers, std::uint64_t count);
  /// Extends the window if necessary, and returns the position below which messages of the head
  /// may be delivered now. `run` contains the head. `consumers` is null for basic.get.
  Position open(QueueState& state, const Consumers* consumers, const Run& run,
                const ReadyIndex::Head& head);
  /// Like open(), for a message that is taken from anywhere in the queue.
  Position open_at(QueueState& state, const Run& run, const ReadyIndex::Head& at);
  void note_delivered(std::uint64_t count) {
    if (use_) use_->delivered += count;
  }
  /// Notes that messages below `end` count as delivered although older ones may still be fresh.
  void note_out_of_order(Position end);
  void consumers_changed() {
    if (use_) use_->capacity = 0;
  }

  /// Lowers the watermarks to the first messages that were never delivered.
  void close(QueueState& state);
  /// Calls close() if the window of an idle queue is larger than its consumers need.
  void shrink(QueueState& state, const Consumers& consumers);

 private:
  struct Use {
    std::uint64_t capacity{0};   ///< the messages that the consumers can hold; 0 = not known
    std::uint64_t pace{1};       ///< deliveries in kLookAheadMs
    std::uint64_t delivered{0};  ///< since `since`
    Millis since{0};
    bool has_waited{true};  ///< for the log, which says nothing about the pace of the clients
    Position out_of_order_end{0};
    std::vector<Position> extend_at;  ///< by priority level: the middle of its window
  };

  Use& use();
  std::uint64_t size_for(const QueueState& state, const Consumers* consumers);
  void measure_pace(Millis now);
  void extend(QueueState& state, const Consumers* consumers, const ReadyIndex::Head& head);
  bool exceeds(const QueueState& state, std::uint64_t size) const;

  std::unique_ptr<Use> use_;
};

}  // namespace warren::broker

#pragma once
// Accounts for the messages whose publishers have asked for no confirm. Such messages wait in their
// queue's endpoint during an outage. This class bounds their memory, and reports those that have to
// be given up. Pure.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "node/broker/log_limiter.h"
#include "node/broker/unrouted_messages.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Broker;

/// Owner: PublishHolds, which outlives the queues.
class UnconfirmedPublishes final : public OutageWatcher {
 public:
  struct Counts {
    std::uint64_t unanswered{0};  ///< messages that some queue has not answered
    std::uint64_t waiting{0};     ///< those of them that wait for the end of an outage
    std::uint64_t waiting_bytes{0};
    std::uint64_t given_up{0};
    std::uint64_t unroutable{
        0};  ///< matched no queue while the node could not ask for newer bindings
    std::uint64_t lost_publishers{0};  ///< left while they were blocked
  };

  explicit UnconfirmedPublishes(Broker& broker) : broker_(broker) {}

  /// Call before the batch is handed to its queues.
  void watch(PublishBatch& batch, std::uint64_t client);
  void on_waiting(PublishBatch& batch, metadata::QueueUid queue) override;
  void on_queue_ended(metadata::QueueUid queue, std::size_t messages) override;
  void on_settled(const PublishBatch& batch) override;
  /// The message matches no queue, but the cluster may have one that this node does not know.
  void on_unknown_route(const std::string& vhost, std::uint64_t client, MessageView message);
  /// A publisher has gone while its next message was held back for this queue.
  void on_publisher_left(metadata::QueueUid queue);

  /// Whether the waiting messages have used up their room.
  bool is_full() const;
  /// Whether a further message for this queue would have to wait.
  bool would_wait(metadata::QueueUid queue) const;
  /// Routes waiting messages, and closes connections whose messages were given up. Call it in each
  /// turn.
  void go_on();
  /// Logs the messages that were dropped since the last such line. Call it periodically.
  void log_losses();
  Counts counts() const;

 private:
  struct WaitingBatch {
    std::uint64_t bytes{0};
    std::vector<metadata::QueueUid> queues;
  };
  struct AwaitedQueue {
    std::uint64_t batches{0};
    std::string name;  ///< kept because the queue may be deleted
  };
  struct Logged {
    std::uint64_t given_up{0};
    Millis next_at{0};
  };

  void count_losses(const PublishBatch& batch);
  void end_wait(const PublishBatch& batch);
  std::string name_of(metadata::QueueUid queue) const;

  Broker& broker_;
  UnroutedMessages unrouted_{broker_, *this};
  Counts counts_;                                        // without the messages in unrouted_
  std::map<const PublishBatch*, WaitingBatch> batches_;  // never iterated
  std::map<metadata::QueueUid, AwaitedQueue> queues_;
  std::map<std::uint64_t, std::string> to_close_;  // the reason for each client
  std::string last_reason_;
  Logged logged_;
  LogLimiter log_limiter_;
};

}  // namespace warren::broker

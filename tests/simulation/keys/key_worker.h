#pragma once
// A channel that publishes to a queue with message groups and works on its messages. It ends with
// the process of its node.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/broker/broker.h"
#include "tests/simulation/keys/key_checker.h"
#include "tests/simulation/queues/queue_truth.h"

namespace warren::simulation {

/// The state that all workers of a queue share.
struct KeyedQueue {
  QueueTruth& truth;
  KeyChecker checker;
  std::uint64_t keys{1};
  bool awaits_policy{false};  ///< some node does not know yet that the queue has groups
  std::map<std::string, std::uint64_t> counts{};

  /// Keys with low numbers get more messages.
  std::string key_of(std::uint64_t id) const {
    return fmt::format("k{}", std::min(mix(id, 1) % keys, mix(id, 2) % keys));
  }
};

class KeyWorker final : public broker::Publisher, public broker::ConsumerSink {
 public:
  KeyWorker(World& world, broker::Broker& broker, KeyedQueue& queue, std::uint32_t name);
  ~KeyWorker() override { queue_.checker.forfeit(name_); }

  void act();
  /// Acknowledges everything, and keeps a consumer.
  void drain();
  /// Publishes a few messages, and drains no more.
  void leave_backlog();
  void set_past_grace(bool may_be_past);
  bool awaits_answer() const { return unconfirmed_ != 0 || is_asking_; }

  // broker::Publisher, broker::ConsumerSink
  void on_settled(broker::PublishBatch& batch) override;
  bool can_take() const override { return !is_full_; }
  void deliver(const broker::Delivery& delivery) override;
  void cancelled() override { consumer_ = 0; }

 private:
  struct Held {
    broker::HolderId holder;
    broker::Position position;
    MessageId id;
  };

  void publish();
  void subscribe();
  void get();
  void settle(std::size_t index, broker::Settle how);
  void leave();
  void read_again();
  void trace(std::string_view action, broker::HolderId holder, broker::Position position = 0);

  World& world_;
  broker::Broker& broker_;
  KeyedQueue& queue_;
  const std::shared_ptr<broker::QueueEndpoint> endpoint_;
  const std::uint32_t name_;
  const broker::HolderId getter_;
  broker::HolderId consumer_{0};
  /// For each holder: whether its subscription or its last get was sent before the policy applied.
  std::map<broker::HolderId, bool> predates_policy_;
  std::vector<Held> held_;
  std::uint32_t published_{0}, unconfirmed_{0};
  Micros stalled_until_{0};
  bool is_asking_{false}, is_full_{false}, keeps_backlog_{false}, may_be_past_grace_{false};
};

}  // namespace warren::simulation

#pragma once
// A client that publishes with confirms to every queue, and the record of what was confirmed.

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "node/broker/broker.h"

namespace warren::simulation::whole_nodes {

/// The last one is a classic queue, and the others are quorum queues.
inline constexpr std::array<std::string_view, 3> kQueues{"orders", "payments", "jobs"};

struct History {
  /// Messages are numbered from 1 in the order of publishing, across all clients.
  std::uint64_t published{0};
  /// The queue of each confirmed message that no client has read yet.
  std::map<std::uint64_t, std::string_view> unread;
};

/// Owner: the app. It must be destroyed before the broker.
class Client final : public broker::Publisher {
 public:
  Client(broker::Broker& broker, History& history) : broker_(broker), history_(history) {}
  ~Client() override;

  /// Publishes a message to each queue that owes this client only a few confirms.
  void publish();
  /// Fetches some messages from each queue, without acknowledging them.
  void read();
  /// Whether the queue has confirmed to this client a message with a number above `number`.
  bool has_confirm_after(std::string_view queue, std::uint64_t number) const;

  void on_settled(broker::PublishBatch& batch) override;

 private:
  struct Unconfirmed {
    std::string_view queue;
    broker::PublishBatchRef batch;
  };

  void publish_to(std::string_view name, broker::QueueEndpoint& queue);

  broker::Broker& broker_;
  History& history_;
  const broker::HolderId holder_{broker_.next_holder()};
  std::map<std::uint64_t, Unconfirmed> unconfirmed_;
  std::map<std::string_view, std::uint64_t> last_confirmed_;
};

}  // namespace warren::simulation::whole_nodes

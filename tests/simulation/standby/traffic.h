#pragma once
// The clients of two simulated clusters, and the record of what they were promised.

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "tests/simulation/standby/cluster.h"

namespace warren::simulation::sites {

inline constexpr std::array kQueueNames{"orders", "jobs", "events", "retry", "inert"};

/// The messages of "retry" expire into "orders", and so do those of "inert" once it is activated.
/// "events" is a stream.
void declare_queues(Cluster& site);

struct Promises {
  std::map<std::string, Millis> confirmed;  ///< bodies, with the wall time of the confirm
  std::set<std::string> acknowledged;
  std::uint64_t published{0};
  const whole_nodes::Site* replaced{nullptr};  ///< a cluster whose standby has been promoted

  /// Names a message that should be among `bodies` and is not, or returns "".
  std::string missing(const std::set<std::string>& bodies) const;
};

/// Publishes persistent messages of 1 KiB without asking for confirms.
void publish_bulk(App& node, const std::string& queue, std::uint32_t count);

/// A connection with confirms. Owner: the node's link, which closes it when the cluster is passive.
class Client final : public broker::Publisher {
 public:
  Client(App& node, Promises& promises);
  ~Client() override;

  /// Publishes a message, or gets one, or acknowledges the one that it has.
  void act();
  void on_settled(broker::PublishBatch& batch) override;

 private:
  struct Held {
    broker::Position position;
    std::string body;
  };
  struct Getter {
    bool waits{false};
    std::optional<Held> held;
  };

  void publish(broker::QueueEndpoint& queue);
  void consume();

  App& node_;
  Promises& promises_;
  const broker::HolderId holder_;
  const std::shared_ptr<broker::QueueEndpoint> source_;
  const std::shared_ptr<Getter> getter_{std::make_shared<Getter>()};
  std::map<std::uint64_t, broker::PublishBatchRef> unconfirmed_;
};

}  // namespace warren::simulation::sites

#pragma once
// The clients of this node that wait with a message for a held queue. This class tells them, logs
// them, and lets them go on.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/metadata/types.h"
#include "node/broker/log_limiter.h"

namespace warren::broker {

class Broker;
class Client;

struct HeldPublisher {
  std::string user, connection;
};

/// The connections that wait for one queue, and the names of some of them.
struct PublishersOfQueue {
  std::uint64_t count{0};
  std::vector<HeldPublisher> named;
};

/// Owner: PublishHolds.
class HeldPublishers {
 public:
  static constexpr std::size_t kNamedPerQueue = 8;

  explicit HeldPublishers(Broker& broker) : broker_(broker) {}

  /// Calls `go_on` when the client should try its message again, unless `alive` has expired.
  void add(Client& client, metadata::QueueUid queue, const std::string& reason,
           std::weak_ptr<char> alive, std::function<void()> go_on);
  /// Schedules the clients of the queues that are not held any more.
  void release(const std::function<bool(metadata::QueueUid)>& is_held);
  /// Schedules the clients that have gone, and those whose routes may have changed.
  /// `on_gone` gets the queue of each client that has gone.
  void review(const std::function<void(metadata::QueueUid)>& on_gone);
  /// Lets some of the scheduled clients go on. Returns true if more are left.
  bool resume_some();
  std::map<metadata::QueueUid, PublishersOfQueue> by_queue() const;

 private:
  struct Waiter {
    std::uint64_t client{0};
    std::uint64_t route_version{0};
    std::weak_ptr<char> alive;
    std::function<void()> go_on;
  };

  std::uint64_t route_version_of(const Client& client) const;
  void log_hold(const Client& client, const std::string& reason);

  Broker& broker_;
  std::map<metadata::QueueUid, std::vector<Waiter>> waiting_;
  std::deque<Waiter> scheduled_;
  std::size_t waiters_{0};  // waiting or scheduled
  LogLimiter log_limiter_;
};

/// Whether any channel of the client consumes, or has deliveries to acknowledge.
bool is_consuming(const Client& client);

}  // namespace warren::broker

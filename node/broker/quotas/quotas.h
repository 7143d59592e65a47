#pragma once
// Connects the rate limits and the exchange of usage to the broker: to its catalogue, its clients,
// its timer and its pipes.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/clock.h"
#include "node/broker/quotas/rate_limits.h"
#include "node/broker/quotas/usage_exchange.h"
#include "node/broker/quotas/user_counts.h"

namespace warren::broker {

class Broker;
class Client;

/// Owner: the broker's ClientTable. The methods for publishers need to be called only while
/// FlowControl::limits_rates() holds.
class Quotas {
 public:
  /// A request waits at most this long, and each user has at most so many waiting on a node.
  static constexpr Millis kRequestWaitMs = 30'000;
  static constexpr std::size_t kRequestsPerUser = 64;

  explicit Quotas(Broker& broker);

  UserCounts& users() { return users_; }
  UsageExchange& usage() { return usage_; }
  /// Sends the other nodes the figures that have changed. on_time() does this too.
  void send_usage();
  const RateLimits& rates() const { return rates_; }

  /// Reads the limits from the catalogue again.
  void limits_changed(LimitScope scope, const std::string& name);

  /// Whether the client may publish one more message. If not, Client::gate_changed follows.
  bool admits(const Client& client);
  /// Like admits(), for a publisher without a connection. If the result is false, `then` is called
  /// once, perhaps at once: with true when the request is to be repeated, or with false when it
  /// cannot wait.
  bool admits_request(const std::string& user, const std::string& vhost,
                      std::function<void(bool)> then);
  /// The id of a publisher without a connection is 0.
  void charge(const RatedPublisher& publisher, std::uint64_t messages, std::uint64_t bytes);
  void forget(const Client& client);

  /// Lets publishers go on, and sends the other nodes the figures that have changed.
  void on_time();
  /// When on_time() is due, apart from the broker's ticks; 0 = never.
  Millis due() const { return rates_.due(); }

 private:
  struct Request {
    std::string user, vhost;
    Millis deadline{0};
    std::function<void(bool)> then;
  };

  bool ask_rates(const RatedPublisher& publisher);
  void resume(const std::vector<std::uint64_t>& publishers);
  void end_request(std::uint64_t id, bool admitted);

  Broker& broker_;
  UserCounts users_;
  UsageExchange usage_;
  RateLimits rates_{usage_};
  std::map<std::uint64_t, Request> requests_;  // in the order of their deadlines
  std::map<std::string, std::size_t> requests_by_user_;
  std::uint64_t last_request_{std::uint64_t{1} << 63};  // no client has such an id
  bool repeats_request_{false};
  std::vector<std::uint64_t> released_;  // by a change of the catalogue
};

}  // namespace warren::broker

#pragma once
// The logins and requests of clients that wait for an outage to pass, and when each is repeated.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "base/clock.h"

namespace warren::broker {

class Broker;
class Client;

/// A request counts among the objects of its client while it waits. Owner: ClientRooms.
class WaitingRequests {
 public:
  struct Request {
    std::weak_ptr<char> alive;  ///< the request is dropped when this has expired
    std::function<void()> repeat;
    Millis since{0};  ///< the time of its first failure
    Millis limit_ms{0};
    std::size_t kept_bytes{0};   ///< the size of its arguments
    bool needs_majority{false};  ///< without a majority, it is repeated only at its limit
  };

  explicit WaitingRequests(Broker& broker) : broker_(broker) {}

  /// The value of `warren.outage_wait`. No request waits until it is set.
  Millis limit_ms() const { return limit_ms_; }
  void set_limit(Millis limit_ms) { limit_ms_ = limit_ms; }

  static bool has_room(const Client& client, std::size_t kept_bytes);
  /// Calls `repeat` once, after a pause that grows with the time waited.
  void add(Client& client, Request request);
  void tick();
  std::size_t size() const { return by_due_time_.size(); }
  bool has_request_of(std::uint64_t client) const { return clients_.contains(client); }

 private:
  struct Entry {
    std::uint64_t client{0};
    Request request;
  };

  bool has_due(Millis now) const;
  void repeat_first();

  Broker& broker_;
  Millis limit_ms_{0};
  std::multimap<Millis, Entry> by_due_time_;
  std::multiset<std::uint64_t> clients_;  ///< one element for each entry
};

}  // namespace warren::broker

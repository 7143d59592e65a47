#pragma once
// The last routing keys for which each exchange has found no queue. Pure; owner: the broker.

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "node/broker/message_counts.h"

namespace warren::broker {

/// The unroutable messages with one key from one user, or from one queue as its dead letters.
template <class Text>
struct Unroutable {
  Text routing_key, user, connection, queue;
  bool was_returned{false};
  Millis time_ms{0};  ///< wall time; this and `connection` are those of the last message
  std::uint64_t count{1};
};

/// Keeps kKeysMax keys for each of kExchangesMax exchanges, and forgets the least recent ones.
class UnroutableKeys {
 public:
  static constexpr std::size_t kKeysMax = 8, kExchangesMax = 256;
  struct Exchange {
    std::string vhost;
    std::weak_ptr<const ExchangeCounts>
        counts;                               ///< tells the exchange from a later one of its name
    std::list<Unroutable<std::string>> keys;  ///< the most recent first
  };

  void note(std::string_view vhost, const std::shared_ptr<ExchangeCounts>& exchange,
            const Unroutable<std::string_view>& message);
  /// Some of the exchanges may have been deleted.
  const std::list<Exchange>& exchanges() const { return exchanges_; }

 private:
  std::list<Exchange> exchanges_;  ///< the most recent first
};

}  // namespace warren::broker

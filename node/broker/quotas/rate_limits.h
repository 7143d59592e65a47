#pragma once
// The publish rate limits of all virtual hosts and users, as one node enforces them. Pure.

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "node/broker/quotas/publish_quota.h"
#include "node/broker/quotas/usage_exchange.h"

namespace warren::broker {

/// A limit belongs to a user or to a virtual host.
enum class LimitScope : std::uint8_t { user, vhost };
enum class RateUnit : std::uint8_t { messages, bytes };

/// A connection, or a request of the HTTP API.
struct RatedPublisher {
  std::uint64_t id{0};
  std::string_view user, vhost;
};

/// Owner: Quotas. A limit that nobody uses costs no time and is not reported.
class RateLimits {
 public:
  /// The time between two reports to the other nodes.
  static constexpr Millis kPeriodMs = 100;

  /// `usage` outlives this object.
  explicit RateLimits(UsageExchange& usage) : usage_(usage) {}

  /// Returns the publishers that may go on because the limits have been removed.
  std::vector<std::uint64_t> set(LimitScope scope, const std::string& name,
                                 std::optional<std::uint64_t> messages,
                                 std::optional<std::uint64_t> bytes, Millis now);
  bool any() const { return !limited_[0].empty() || !limited_[1].empty(); }

  /// Whether the publisher may send one more message. If not, on_time() or set() returns it later.
  bool admits(const RatedPublisher& publisher, Millis now);
  void charge(const RatedPublisher& publisher, std::uint64_t count, std::uint64_t size, Millis now);
  void forget(const RatedPublisher& publisher);

  /// Returns the publishers whose turn has come. Once a period it also renews this node's shares
  /// and its figures in the exchange.
  std::vector<std::uint64_t> on_time(Millis now);
  /// When to call on_time(); 0 = never.
  Millis due() const { return due_; }

  /// The rate of the whole cluster in the last second.
  double rate_of(LimitScope scope, std::string_view name, RateUnit unit) const;
  /// Names the limits of this publisher that are in full use, or returns "".
  std::string describe(const RatedPublisher& publisher) const;
  /// The publishers in the whole cluster that wait for these limits.
  std::uint64_t waiting_at(LimitScope scope, std::string_view name) const;

 private:
  struct Limited {
    PublishQuota quota;
    std::array<std::string, 2> keys;  ///< in the exchange, by RateUnit
    bool active{false};
    std::array<double, 2> used{};  ///< since the last report for operators, by RateUnit
    std::size_t most_waiting{0};   ///< likewise

    SharedRate& rate(std::size_t unit) { return unit == 0 ? quota.messages : quota.bytes; }
  };

  Limited* find(LimitScope scope, const RatedPublisher& publisher);
  void activate(Limited& limited, Millis now);
  std::vector<RateDemand> demands_elsewhere(const std::string& key) const;
  void end_period(Millis now);
  void report_use(Millis now);

  UsageExchange& usage_;
  std::array<std::map<std::string, Limited, std::less<>>, 2> limited_;  // by LimitScope
  std::vector<Limited*> active_;
  Millis due_{0}, period_began_{0}, use_since_{0};
};

}  // namespace warren::broker

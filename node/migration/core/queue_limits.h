#pragma once
// The settings by which a queue discards messages, and their comparison between the brokers. Pure,
// and safe on any thread.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/broker/policies/policy_index.h"
#include "node/migration/core/env.h"

namespace warren::migration {

inline constexpr std::int64_t kUnlimited = INT64_MAX;
/// The number of standing lanes for which a connection with RabbitMQ's default channel_max has
/// room.
inline constexpr std::size_t kStandingLanesMax = 2000;

struct QueueLimits {
  std::int64_t ttl_ms{kUnlimited}, expires_ms{kUnlimited}, max_age_ms{kUnlimited};
  /// A limit at which the queue refuses publishers discards nothing, and is left out.
  std::int64_t max_length{kUnlimited}, max_length_bytes{kUnlimited};
  bool has_dead_letter_exchange{false}, has_delivery_limit{false};

  /// Whether a message can expire between two counts of the queue.
  bool has_short_ttl() const { return ttl_ms < 30'000; }
  /// Whether a message can expire between two calls of basic.get.
  bool expires_between_gets() const { return ttl_ms < 500; }
};
QueueLimits limits_of(const broker::QueueSettings& settings);

/// A setting by which one queue would discard messages that another one keeps.
struct StricterLimit {
  std::string setting;       ///< such as "max-length 10"
  std::int64_t capacity{0};  ///< the number of messages that the queue is sure to keep
  bool operator==(const StricterLimit&) const = default;
};
/// Equal limits do not count, because a single broker would have discarded as many messages.
std::optional<StricterLimit> stricter_limit(const QueueLimits& source, const QueueLimits& target);

/// Computes the limits of a broker's queues from its exported definitions.
class ExportedPolicies {
 public:
  enum class Broker : bool { rabbitmq, warren };

  ExportedPolicies(Broker broker, const json::object& document);
  /// Adds the policies of a further document, which replace those of the same name.
  void add(const json::object& document);
  /// `queue` is a row of the definitions or of the HTTP API.
  QueueLimits limits(const json::object& queue);
  /// The same with a given definition in place of the matching policies.
  QueueLimits limits(const json::object& queue, const json::object& policy) const;
  /// The policies that tie for a queue or an exchange. They are valid until the next add().
  std::vector<broker::PolicyTie> queue_ties(const json::object& queue);
  std::vector<broker::PolicyTie> exchange_ties(const json::object& exchange);

 private:
  template <class Definition>
  std::vector<broker::PolicyTie> ties_of(const Definition& def);
  metadata::QueueDef queue_of(const json::object& row) const;
  QueueLimits apply(const metadata::QueueDef& queue, const broker::AppliedPolicies& policies) const;

  const Broker broker_;
  const metadata::CompatLevel level_;
  std::map<std::string, metadata::Vhost> vhosts_;
  NullLogger log_;
  broker::PolicyIndex index_{log_};
};

}  // namespace warren::migration

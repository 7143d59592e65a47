#pragma once
// What a queue does with its messages, once its arguments, its policy and the operator policy are
// merged. Plain values: policy.h computes them, the queue only reads them.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "node/message/group_by.h"

namespace warren::broker {

/// What happens to a publish that finds the queue at its length limit.
enum class Overflow : std::uint8_t {
  drop_head = 0,           ///< the oldest message makes room (dead-lettered, reason maxlen)
  reject_publish = 1,      ///< the new message is refused (basic.nack with confirms)
  reject_publish_dlx = 2,  ///< as above, and the refused message is dead-lettered
};
/// As arguments and policies write it.
constexpr const char* overflow_name(Overflow overflow) {
  switch (overflow) {
    case Overflow::drop_head: return "drop-head";
    case Overflow::reject_publish: return "reject-publish";
    case Overflow::reject_publish_dlx: return "reject-publish-dlx";
  }
  return "unknown";
}

/// How long a returned message waits for its next delivery.
struct RetryWait {
  std::int64_t min_ms{0};  ///< after the first failed delivery; each further one adds as much
  std::int64_t max_ms{0};
  /// The returns that wait: all, the failed deliveries, or the others.
  enum class Type : std::uint8_t { all, failed, returned } type{Type::all};
  /// Requires: count >= 1.
  std::int64_t after(std::uint32_t count) const { return min_ms > max_ms / count ? max_ms : min_ms * count; }
  bool operator==(const RetryWait&) const = default;
};

/// Retention of a stream; -1 = without bound.
struct StreamRetention {
  std::int64_t max_age_ms{-1};
  std::int64_t max_length_bytes{-1};
  std::int64_t segment_bytes{500'000'000};
  bool operator==(const StreamRetention&) const = default;
};

/// Message groups: the messages of a key go to one consumer at a time, in their order.
struct Grouping {
  GroupBy by{};
  std::uint32_t window{1};  ///< the messages of a key that may be in work together; at least 1
  bool operator==(const Grouping&) const = default;
};

/// The limits on the deliveries to all clients together; 0 = no limit.
struct DeliveryPace {
  double max_rate{0};  ///< deliveries a second
  std::uint64_t max_unacked{0};
  bool operator==(const DeliveryPace&) const = default;
};

/// The effective settings of one queue. Nothing in an optional = no limit, not set.
struct QueueSettings {
  std::optional<std::int64_t> message_ttl_ms;    ///< >= 0
  std::optional<std::int64_t> expires_ms;        ///< >= 1: unused that long, the queue goes
  std::optional<std::int64_t> max_length;        ///< ready messages
  std::optional<std::int64_t> max_length_bytes;  ///< bodies of ready messages
  Overflow overflow{Overflow::drop_head};
  std::optional<std::string> dead_letter_exchange;  ///< "" = the default exchange
  std::optional<std::string> dead_letter_routing_key;
  std::optional<int> max_priority;  ///< 0..255; nothing = no priorities
  bool single_active{false};
  std::optional<std::int64_t> delivery_limit;  ///< >= 0; nothing = as often as it takes
  std::optional<std::int64_t> consumer_timeout_ms;
  std::optional<std::int64_t> consumer_grace_ms;  ///< nothing = the node's setting applies
  std::optional<std::int64_t> stuck_after_ms;  ///< 0 = the queue is never reported as stuck
  bool dead_letter_at_least_once{false};  ///< only with a dead letter exchange
  bool requeues_to_back{false};  ///< a message that a client returns goes behind the ready ones
  std::optional<RetryWait> retry;  ///< nothing = returned messages are ready at once
  std::optional<Grouping> grouping;
  DeliveryPace pace{};
  bool deduplicates{false};   ///< takes no message with the key of another one that is in it
  std::int64_t deduplication_window_ms{0};  ///< drops a repeated publish for so long; 0 = never
  std::int64_t remembers{0};  ///< keys of messages that have left it
  StreamRetention retention{};  ///< only of streams
  bool delays{false};  ///< holds messages back for a delayed exchange: QueueHost says until when
  bool paused{false};  ///< when it is made; ServedQueue::set_paused says it from then on
  bool passive{false};  ///< no message leaves, except by a mirror's load (node/queues/contents)
  bool inert{false};  ///< a restored copy: no message expires, and the queue is not deleted when unused
  bool is_remainder{false};  ///< it is deleted, takes no clients, and ends when it has sent what it owes

  bool operator==(const QueueSettings&) const = default;
};

/// The settings of a queue in a standby cluster, which does nothing by itself.
inline QueueSettings passive_settings(QueueSettings settings) {
  settings.passive = true;
  settings.message_ttl_ms = settings.expires_ms = std::nullopt;
  settings.max_length = settings.max_length_bytes = std::nullopt;
  settings.retention.max_age_ms = settings.retention.max_length_bytes = -1;
  return settings;
}

/// The settings of an inert queue, from which only a client removes messages. The queue of a delayed exchange has no
/// clients, so it is passive.
inline QueueSettings inert_settings(QueueSettings settings) {
  settings = passive_settings(std::move(settings));
  settings.passive = settings.delays;
  settings.inert = true;
  settings.delivery_limit = std::nullopt;
  settings.retry = std::nullopt;
  settings.requeues_to_back = false;
  settings.dead_letter_exchange = settings.dead_letter_routing_key = std::nullopt;
  settings.dead_letter_at_least_once = false;
  return settings;
}

/// A queue's settings; most queues obey none, and then this is one pointer.
class KeptSettings {
 public:
  explicit KeptSettings(QueueSettings settings)
      : own_(settings == QueueSettings{} ? nullptr
                                         : std::make_unique<QueueSettings>(std::move(settings))) {}
  const QueueSettings& operator*() const { return own_ ? *own_ : kNone; }
  const QueueSettings* operator->() const { return &**this; }

 private:
  static const QueueSettings kNone;
  std::unique_ptr<const QueueSettings> own_;
};
inline const QueueSettings KeptSettings::kNone{};

}  // namespace warren::broker

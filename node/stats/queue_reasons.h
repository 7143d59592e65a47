#pragma once
// The facts about the flow of a queue's messages, and the checks with which the table of conditions
// explains why they wait. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "node/queues/queue/queue_api.h"
#include "node/stats/key_reasons.h"

namespace warren::server {

/// A consumer, as far as the queue's node knows it.
struct ConsumerFacts {
  std::string who;  ///< the client's name, or the connection's
  bool active{true};
  std::uint32_t prefetch{0}, held{0};
  Millis oldest_ms{0};            ///< age of its oldest unacknowledged message; 0 = unknown
  bool shares_prefetch{false};    ///< the channel's shared prefetch limit is reached
  std::uint64_t unread_bytes{0};  ///< bytes that the client has not read yet
};

/// The publishing connections of one node that wait for the same reason.
struct WaitFacts {
  std::string node;
  std::string text;  ///< the reason in words
  std::uint64_t count{0};
  std::string example;  ///< one of the connections, with its user
};

struct PaceFacts {
  broker::DeliveryPace limits{};
  broker::PaceLimit reached{broker::PaceLimit::none};
  std::uint64_t unacked{0};
  std::optional<std::string> auto_ack_consumer{};  ///< names one of them
};

struct QueueFacts {
  std::string state{"running"};
  broker::Parking parking{broker::Parking::none};
  std::string alarm;             ///< why publishers to all queues are blocked; "" = they are not
  std::string hold;              ///< why this queue's publishers are held back, and who they are
  std::vector<WaitFacts> waits;  ///< of the publishers in the queue's virtual host
  std::uint64_t ready{0}, dead_letters{0}, waiting_commits{0};
  std::string dead_letter_exchange;
  PaceFacts pace;
  bool single_active{false};
  std::vector<ConsumerFacts> consumers;
  std::optional<broker::FormerConsumer> former;
  Millis now_ms{0};                 ///< wall time
  double in{0}, out{0}, died{0};    ///< recent rates, in messages a second
  double confirm_s{0}, sync_s{0};   ///< recent means; 0 = nothing was confirmed or written
  std::vector<std::string> behind;  ///< descriptions of the replicas that lag
  std::optional<KeyFacts> groups;   ///< if the queue groups its messages
};

namespace wait_checks {

using Lines = std::vector<std::string>;

Lines waiting_publishers(const QueueFacts& facts);
Lines missing_consumers(const QueueFacts& facts);
Lines busy_consumers(const QueueFacts& facts);
Lines paced_deliveries(const QueueFacts& facts);
Lines full_look_ahead(const QueueFacts& facts);
Lines dying_messages(const QueueFacts& facts);
Lines waiting_dead_letters(const QueueFacts& facts);
Lines slow_confirms(const QueueFacts& facts);
Lines higher_inflow(const QueueFacts& facts);
Lines waiting_commits(const QueueFacts& facts);

}  // namespace wait_checks

/// The usual suspects that are not to blame, with the evidence.
std::vector<std::string> ruled_out_causes(const QueueFacts& facts);

/// Formats a duration roughly, such as "14 min" or "2 h".
std::string span_text(Millis span);

}  // namespace warren::server

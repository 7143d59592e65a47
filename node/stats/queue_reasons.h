#pragma once
// Why a queue is slow: what is known of it, and what that means, the worst first. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "node/queues/queue/queue_api.h"

namespace warren::server {

/// A consumer, as far as the queue's node knows it.
struct ConsumerFacts {
  std::string who;  ///< its client's name, or its connection
  bool active{true};
  std::uint32_t prefetch{0}, held{0};
  Millis oldest_ms{0};            ///< for which it has held a message; 0 = not known
  bool shares_prefetch{false};    ///< its channel holds as many as all its consumers may together
  std::uint64_t unread_bytes{0};  ///< that its client does not read from the connection
};

struct QueueFacts {
  std::string state{"running"};
  std::string alarm;         ///< why publishers to all queues are blocked; "" = they are not
  std::uint64_t held_up{0};  ///< publishing connections that wait for discs and other nodes
  std::string limit;         ///< which length limit it has reached; "" = none that refuses messages
  std::uint64_t ready{0}, dead_letters{0};
  std::string dead_letter_exchange;
  bool single_active{false};
  std::vector<ConsumerFacts> consumers;
  std::optional<broker::FormerConsumer> former;
  Millis now_ms{0};                 ///< wall time
  double in{0}, out{0}, died{0};    ///< messages a second, lately
  double confirm_s{0}, sync_s{0};   ///< means, lately; 0 = nothing was confirmed or written
  std::vector<std::string> behind;  ///< copies that lack entries, in words
};

struct QueueReasons {
  std::vector<std::string> reasons, ruled_out;
};
QueueReasons why_slow(const QueueFacts& facts);

/// "14 min", "2 h": as exact as somebody wants to know it.
std::string span_text(Millis span);

}  // namespace warren::server

#pragma once
// The message counters of the management API, for each channel, virtual host and node. Pure.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace warren::broker {

struct MessageCounts {
  std::uint64_t publish{0}, confirm{0}, return_unroutable{0}, drop_unroutable{0}, deliver{0},
      deliver_no_ack{0}, get{0}, get_no_ack{0}, get_empty{0}, redeliver{0}, ack{0};
};

/// The messages published to an exchange, and the number of queues that they were routed to.
struct ExchangeCounts {
  std::uint64_t publish_in{0}, publish_out{0};
  std::uint64_t returned{0}, dropped{0};  ///< unroutable messages
  std::uint64_t confirmed{0};
  std::string name{};
  bool deleted{false};
  void add(std::size_t queues) { ++publish_in, publish_out += queues; }
};

/// A histogram of published body sizes. The last bucket has no upper bound.
struct SizeCounts {
  static constexpr std::array<std::uint64_t, 8> kBounds{
      100, 1'000, 10'000, 100'000, 1'000'000, 10'000'000, 50'000'000, 100'000'000};
  std::array<std::uint64_t, kBounds.size() + 1> counts{};
  std::uint64_t bytes{0};

  void add(std::uint64_t size) {
    std::size_t at = 0;
    while (at < kBounds.size() && size > kBounds[at]) ++at;
    ++counts[at];
    bytes += size;
  }
};

/// Follows the values of metadata::QueueType as an index of ProtocolCounts::by_queue_type.
inline constexpr std::size_t kMqttQos0Queues = 3;

/// The counters of one protocol on one node.
struct ProtocolCounts {
  MessageCounts published;
  std::array<MessageCounts, kMqttQos0Queues + 1> by_queue_type;  ///< deliveries and their settling
  SizeCounts sizes;
  std::uint64_t published_with_confirms{0};
  std::uint64_t atomic_commits{0}, other_commits{0};  ///< transactions that are not empty
  std::uint64_t dropped{0};  ///< deliveries that were given up because the client does not read
  std::uint64_t publishers{0}, consumers{0};
};

}  // namespace warren::broker

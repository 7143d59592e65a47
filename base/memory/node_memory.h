#pragma once
// The memory budget of a node. The budget follows from the node's limit and its watermark, and each
// use has a share of it. Pure: the owner supplies the limit and the measurements.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/memory/memory_account.h"

namespace warren {

enum class MemoryUse : std::uint8_t {
  connections,        ///< connections, channels and consumers themselves
  unread_input,       ///< bytes that were read from clients who must wait
  partial_messages,   ///< bodies that are being received
  transactions,       ///< messages of open transactions
  deliveries,         ///< messages and answers that clients have not read
  unacknowledged,     ///< the records of deliveries that clients have not settled
  in_flight,          ///< messages on their way to discs and other nodes
  waiting_messages,   ///< messages without confirms that wait for the end of an outage
  resident_bodies,    ///< bodies that queues and streams keep in memory
  message_groups,     ///< the keys of the messages that queues look at ahead of their consumers
  delayed_messages,   ///< the indexes of exchanges that hold messages, and stored routes
  fingerprints,       ///< of the publishes in the deduplication windows of queues
  stream_references,  ///< the publisher references and stored offsets of streams
  absent_nodes,       ///< messages that are kept for nodes that are away
  catch_ups,          ///< log entries and snapshots for copies that are behind
  listings,           ///< answers for the tools and the HTTP API
  definitions,        ///< queues, exchanges, bindings and the state of MQTT
  store,              ///< the write buffers and the cache of the store
  log_lines,          ///< lines that wait for the log file
};
inline constexpr std::size_t kMemoryUses = static_cast<std::size_t>(MemoryUse::log_lines) + 1;

/// The name of the use in listings and metrics.
std::string_view name_of(MemoryUse use);

/// The budget of a node with this limit and this watermark. It is the watermark, but a watermark
/// that is meant to block all publishers leaves room for the consumers.
std::uint64_t memory_budget(std::uint64_t limit, std::uint64_t watermark);
/// The part of the budget that a use may take. The shares add up to more than the budget, because
/// the uses rarely peak together.
std::uint64_t memory_share(MemoryUse use, std::uint64_t budget);

/// Owner: the broker's thread; the accounts may be used on any thread. All shares are unlimited
/// until set_limits() is called.
class NodeMemory {
 public:
  NodeMemory();

  /// `limit` is the memory of the machine or the container.
  void set_limits(std::uint64_t limit, std::uint64_t watermark);
  /// Takes the measured memory of the process. The shares of clients shrink as it nears the
  /// watermark, and the others as it nears the limit.
  void set_measured(std::uint64_t bytes);

  std::uint64_t budget() const { return budget_; }
  /// The measured memory above the watermark.
  std::uint64_t excess() const { return measured_ > watermark_ ? measured_ - watermark_ : 0; }
  /// Whether the process has reached the size at which all shares have shrunk as far as they can.
  bool is_near_limit() const { return measured_ >= ceiling(); }

  MemoryAccount& account(MemoryUse use) const { return *shared_account(use); }
  /// For a user that may outlive this object.
  const std::shared_ptr<MemoryAccount>& shared_account(MemoryUse use) const {
    return accounts_[static_cast<std::size_t>(use)];
  }

 private:
  std::uint64_t ceiling() const;
  void set_shares();

  std::array<std::shared_ptr<MemoryAccount>, kMemoryUses> accounts_;
  std::uint64_t limit_{MemoryAccount::kUnlimited};
  std::uint64_t watermark_{MemoryAccount::kUnlimited};
  std::uint64_t budget_{MemoryAccount::kUnlimited};
  std::uint64_t measured_{0};
};

}  // namespace warren

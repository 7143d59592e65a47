#pragma once
// What a queue's log says about deliveries, which are not logged one by one. Owned by a Ledger.

#include <cstddef>
#include <cstdint>
#include <map>

#include "base/lazy_container.h"
#include "node/queues/queue/chunk_ring.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// The members whose clients use a queue, each with a set of these bits. The bits are stored.
using Roster = std::map<std::uint64_t, std::uint8_t>;
inline constexpr std::uint8_t kHasConsumers = 1, kMayHoldMessages = 2, kHasActiveConsumer = 4;

/// A message may have been delivered only if its position is below the watermark of its priority
/// level. The scope of a watermark is such a level, kPositions or kAll.
struct DeliveryMarks {
  /// This watermark marks no message. It keeps the next leader from reusing positions.
  static constexpr unsigned kPositions = 256;
  static constexpr unsigned kAll = 257;

  Position all{0};                                       ///< the watermark of every scope
  LazyContainer<std::map<unsigned, Position>> higher{};  ///< the scopes that are beyond `all`
  bool had_consumer{false};                              ///< set only for an auto-delete queue
  bool was_kept{false};   ///< it has forgotten a consumer; needs the feature flag lasting_transfers
  bool is_sealed{false};  ///< it anchors no more commits, and will be deleted; needs that flag too
  LazyContainer<Roster> roster{};

  Position of(unsigned scope) const {
    if (higher.empty()) return all;
    const auto found = higher.find(scope);
    return found == higher.end() ? all : found->second;
  }
  std::uint8_t roles_of(std::uint64_t member) const {
    const auto found = roster.find(member);
    return found == roster.end() ? 0 : found->second;
  }
  /// Returns false if the watermark was there already.
  bool raise(unsigned scope, Position to);
  /// The highest watermark of any priority level.
  Position delivered_below() const;
  /// The highest watermark of any scope.
  Position reserved_below() const;
  /// Whether `all` says everything, so that the short form of the record suffices.
  bool is_plain() const {
    return higher.empty() && !had_consumer && roster.empty() && !was_kept && !is_sealed;
  }
  bool operator==(const DeliveryMarks&) const = default;
};

/// The marks that a leader has appended to its log, and the part of them that is durable.
class AppendedMarks {
 public:
  /// Starts from marks that are durable.
  void reset(const DeliveryMarks& recorded);
  const DeliveryMarks& latest() const { return latest_; }
  bool is_durable() const { return pending_.empty(); }
  /// The watermark that survives every crash which the record at `index` survives.
  Position safe_with(LogIndex index, unsigned scope) const;

  /// Notes that the record at `index` raises a watermark.
  void raise(LogIndex index, unsigned scope, Position to);
  /// Notes that the record at `index` replaces all marks. A lower watermark applies at once. If
  /// a node may hold messages from now on, all deliveries wait for the record.
  void replace(LogIndex index, const DeliveryMarks& marks);
  void on_durable(LogIndex up_to);

  void shrink() { pending_.shrink(); }
  std::size_t memory_bytes() const;

 private:
  struct Raise {
    LogIndex index;
    std::uint64_t to : 48;
    std::uint64_t scope : 16;
  };

  DeliveryMarks latest_;
  DeliveryMarks durable_;
  ChunkRing<Raise, 3> pending_;  ///< ascending by index
};

}  // namespace warren::broker

#pragma once
// A parcel is a hidden message whose body holds some messages of a transaction, with their targets.
// ../formats.md describes the bytes. Pure.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "node/queues/queue/publishing/publish_batch.h"

namespace warren::broker {

/// The numbers of transfers depend on it, so it must never change.
inline constexpr std::uint32_t kParcelMessagesMax = 4'096;

/// A message of a transaction.
struct RoutedMessage {
  BlockRef block;  ///< with one record
  /// Consecutive messages with the same targets share the list.
  std::shared_ptr<const std::vector<metadata::QueueUid>> targets;
  /// The position in the anchor of the delivery that returns if the only target is deleted, or 0.
  /// It needs the feature flag lasting_transfers.
  std::uint64_t origin{0};
};

/// Returns a block whose only record is the parcel. A message's block loses its contents unless it
/// is shared, so that no large body is in memory twice. A parcel that `waits_for_room` has no
/// origins, and needs the feature flag lasting_transfers.
BlockRef pack_parcel(std::span<const RoutedMessage> messages, PublisherTraits traits,
                     Millis wall_ms, bool waits_for_room = false);

struct OpenParcel {
  BlockRef block;          ///< has the messages, which arrive now; null if there are no parts
  std::uint32_t count{0};  ///< of the block's records, which may include the parcel itself
  PublisherTraits traits;
  std::map<metadata::QueueUid, std::vector<RecordRef>> parts{};  ///< by target
  std::vector<std::uint64_t> origins{};  ///< by record number; empty if no message has one
  bool waits_for_room{false};            ///< a full target takes only the messages that fit
};
/// Returns nothing if the parcel is malformed. `choose` may remove parts before any message is
/// copied. A single large message is not copied if the parcel
/// begins `block`, and all targets `may_share` that. It then arrives when it was packed.
std::optional<OpenParcel> open_parcel(const MessageView& parcel, Millis wall_ms,
                                      const BlockRef& block,
                                      const std::function<bool(metadata::QueueUid)>& may_share,
                                      const std::function<void(OpenParcel&)>& choose = {});

}  // namespace warren::broker

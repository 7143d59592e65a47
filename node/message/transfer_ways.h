#pragma once
// The table of the ways by which the broker itself takes a message from one queue to another.
// ../queues/queue/once/README.md describes how they work. Pure.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace warren::broker {

enum class TransferWay : std::uint8_t {
  dead_letter,
  refused_publish,  ///< with reject-publish-dlx
  due_message,
  commit,
  shovel,  ///< within the cluster
  move,
  sending_back,
  federation,  ///< the downstream side
};

/// The form in which a message waits in the outbox of its source.
enum class TransferKind : std::uint8_t { letter, due, parcel };
inline constexpr std::size_t kTransferKinds = 3;

/// The definition that names the targets of a way.
enum class WayRoute : std::uint8_t {
  none,  ///< a client or an operator chooses them each time
  dead_letter_exchange,
  holding_exchange,
  shovel,
  upstream,
};

struct WayRow {
  TransferWay way;
  std::string_view name;
  std::string_view plural;  ///< for operators
  TransferKind kind;        ///< if the source is a replicated queue of this cluster
  WayRoute route;
};

/// In the order of TransferWay.
inline constexpr auto kTransferWays = [] {
  using enum TransferKind;
  using Way = TransferWay;
  return std::to_array<WayRow>({
      {Way::dead_letter, "dead_letter", "dead letters", letter, WayRoute::dead_letter_exchange},
      {Way::refused_publish, "refused_publish", "refused publishes", letter,
       WayRoute::dead_letter_exchange},
      {Way::due_message, "due_message", "due messages", due, WayRoute::holding_exchange},
      {Way::commit, "commit", "transactions", parcel, WayRoute::none},
      {Way::shovel, "shovel", "shovels", parcel, WayRoute::shovel},
      {Way::move, "move", "moves", parcel, WayRoute::none},
      {Way::sending_back, "sending_back", "letters sent back", parcel, WayRoute::none},
      {Way::federation, "federation", "federation links", parcel, WayRoute::upstream},
  });
}();

constexpr const WayRow& row_of(TransferWay way) {
  return kTransferWays.at(static_cast<std::size_t>(way));
}

/// Whether backups and a standby cluster have a message while it waits in its source's outbox.
constexpr bool is_copied_in_transit(TransferKind kind) { return kind != TransferKind::parcel; }

}  // namespace warren::broker

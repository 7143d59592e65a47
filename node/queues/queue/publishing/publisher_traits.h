#pragma once
// The facts about a publisher that a queue needs to take its messages. ../once/README.md describes
// their effects. Pure.

#include <cstdint>

namespace warren::broker {

struct PublisherTraits {
  /// The numbers are stored and sent.
  enum class Role : std::uint8_t {
    unknown = 0,    ///< The batch has no message ids, or comes from another queue.
    publisher = 1,  ///< The channel has never received a delivery.
    consumer = 2,   ///< The channel has received deliveries.
    worker = 3,     ///< The channel holds a delivery of a queue that the batch goes to.
    shovel = 4,
    mover = 5,  ///< The messages take the place of deliveries that are settled with them.
  };

  Role role{Role::unknown};
  bool is_stomp{false};
  /// A full queue refuses the batch instead of dropping its oldest messages. The role is `unknown`
  /// or `mover`. It needs the feature flag lasting_transfers.
  bool forbids_drops{false};
  /// A node of release 0.8.0 knows no roles. It sends a random odd number for each channel, and
  /// another one after a nack. This is that number, or 0.
  std::uint32_t old_channel{0};

  /// Returns the number in pipes and parcels. A leader of release 0.8.0 drops a repetition only if
  /// its number differs from that of the original, so the number includes the time of the publish.
  std::uint32_t encode(std::uint64_t wall_ms) const {
    if (old_channel != 0) return old_channel;
    if (role == Role::unknown || role == Role::mover)
      return (role == Role::mover ? kMover : 0U) | (forbids_drops ? kForbidsDrops : 0U);
    return static_cast<std::uint32_t>(wall_ms << kTimeShift) |
           static_cast<std::uint32_t>(role) << kRoleShift | (is_stomp ? kStomp : 0U);
  }
  static PublisherTraits decode(std::uint64_t number) {
    if ((number & ~std::uint64_t{kMover | kForbidsDrops}) == 0)
      return {(number & kMover) != 0 ? Role::mover : Role::unknown, false,
              (number & kForbidsDrops) != 0};
    const bool is_stomp = (number & kStomp) != 0;
    if (number % 2 != 0)
      return {Role::publisher, is_stomp, false, static_cast<std::uint32_t>(number)};
    return {static_cast<Role>(number >> kRoleShift & kRoleMask), is_stomp};
  }

 private:
  static constexpr std::uint32_t kMover = 2, kForbidsDrops = 4, kStomp = 4;
  static constexpr std::uint32_t kRoleShift = 3, kRoleMask = 7, kTimeShift = 8;
};

}  // namespace warren::broker

#pragma once
// The three connections that all lanes of a virtual host share. Pure.

#include <array>
#include <cstdint>
#include <memory>
#include <string>

#include "node/migration/queues/shared_link.h"

namespace warren::migration {

/// The memory of all virtual hosts together. Each direction has its own budget for messages,
/// because only the one direction can end an alarm that has stopped the other.
struct LaneBudgets {
  ByteBudget inward{32 << 20}, outward{32 << 20}, repeats{16 << 20};
};

/// The reasons for which a queue wants a channel. The earlier ones get the last free channels.
enum class ChannelUse : std::uint8_t { backlog, short_lived, standing, mqtt_session };

class LaneLinks {
 public:
  /// Publishing has its own connection, because an alarm of the old broker blocks it. The
  /// connection that consumes on the old broker has the *lock*, which every lane needs.
  enum Role : std::uint8_t { consume_on_old, publish_on_old, consume_here };

  LaneLinks(Context& context, std::string vhost, LaneBudgets& budgets);

  void tick();
  /// Forgets the limits of channels that were learnt from refusals.
  void retry();
  /// Connects if necessary. Shortly after a failure, the result is the link that has failed.
  std::shared_ptr<SharedLink> link(Role role);
  /// Whether a further lane that takes messages from this side would get its channels.
  bool has_room(Side from, ChannelUse use) const;
  /// Whether the old broker has listed a lock that this object does not hold.
  bool is_locked_by_other() const;
  LaneBudgets& budgets() const { return budgets_; }

 private:
  struct Slot {
    std::shared_ptr<SharedLink> link;
    Millis failed_at{0};
    std::uint16_t channel_max{UINT16_MAX};
    std::string logged_error;
  };

  ObjectName lock_name() const;
  void note_failure(Slot& slot);

  Context& context_;
  const std::string vhost_;
  LaneBudgets& budgets_;
  std::array<Slot, 3> slots_;
};

}  // namespace warren::migration

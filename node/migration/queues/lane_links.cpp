#include "node/migration/queues/lane_links.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/broker/routing/stable_hash.h"

namespace warren::migration {

LaneLinks::LaneLinks(Context& context, std::string vhost, LaneBudgets& budgets)
    : context_(context), vhost_(std::move(vhost)), budgets_(budgets) {}

void LaneLinks::tick() {
  constexpr Millis kReconnectMs = 400;
  for (Slot& slot : slots_) {
    if (!slot.link) continue;
    slot.link->tick();
    if (slot.link->is_ready()) slot.logged_error.clear();
    if (slot.link->error().empty()) continue;
    if (slot.failed_at == 0) note_failure(slot);
    if (context_.env.steady_ms() - slot.failed_at >= kReconnectMs) slot.link.reset();
  }
}

void LaneLinks::note_failure(Slot& slot) {
  const std::string& error = slot.link->error();
  slot.failed_at = context_.env.steady_ms();
  // A limit for a whole node or user is not negotiated, and the applications need a part of it.
  if (error.find("number of channels") != std::string::npos)
    slot.channel_max = static_cast<std::uint16_t>(slot.link->channel_count() / 4);
  if (std::exchange(slot.logged_error, error) != error)
    context_.env.log().warning(
        LogArea::general, "migration: the queues in vhost '{}' are interrupted: {}", vhost_, error);
}

void LaneLinks::retry() {
  for (Slot& slot : slots_) {
    slot.channel_max = UINT16_MAX;
    if (slot.link) slot.link->allow_all_channels();
  }
}

std::shared_ptr<SharedLink> LaneLinks::link(Role role) {
  Slot& slot = slots_[role];
  if (slot.link) return slot.link;
  const bool is_inward = role == consume_on_old;
  SharedLink::Options options{role == consume_here ? Side::here : Side::old, vhost_,
                              role == publish_on_old ? "publisher" : "consumer",
                              is_inward ? lock_name().name : "", slot.channel_max};
  slot.failed_at = 0;
  slot.link = std::make_shared<SharedLink>(context_, std::move(options),
                                           is_inward ? budgets_.inward : budgets_.outward);
  return slot.link;
}

bool LaneLinks::has_room(Side from, ChannelUse use) const {
  const auto has_channel = [this, use](Role role) {
    constexpr std::size_t kKeptForBacklogs = 40;
    const SharedLink* shared = slots_[role].link.get();
    if (shared == nullptr || !shared->error().empty()) return true;
    if (!shared->is_ready() && use != ChannelUse::backlog) return true;  // its limit is unknown
    const std::size_t capacity = shared->capacity();
    const std::size_t kept = std::min(kKeptForBacklogs, (capacity + 3) / 4);
    const std::array<std::size_t, 4> reserved{0, (kept + 1) / 2, kept, (capacity + 1) / 2};
    return shared->channel_count() + reserved.at(static_cast<std::size_t>(use)) < capacity;
  };
  return from == Side::old ? has_channel(consume_on_old)
                           : has_channel(publish_on_old) && has_channel(consume_here);
}

/// RabbitMQ 4 keeps the exclusive queues of a stopped node, although their connections have ended.
ObjectName LaneLinks::lock_name() const {
  ObjectName lock{vhost_, fmt::format("{}lock", kOwnPrefix)};
  while (context_.estate->is_unreachable(lock)) lock.name += '+';
  return lock;
}

bool LaneLinks::is_locked_by_other() const {
  const SharedLink* own = slots_[consume_on_old].link.get();
  return (own == nullptr || !own->is_ready()) && context_.estate->queues.contains(lock_name());
}

}  // namespace warren::migration

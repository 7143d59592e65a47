#include "node/broker/hold.h"

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/text.h"
#include "node/broker/broker.h"

namespace warren::broker {

namespace {

std::string cut_for_reason(std::string text, std::size_t most) {
  if (text.size() <= most) return text;
  return std::string(cut_text(text, most - 3)) + "...";
}

std::string whole_hold_reason(Broker& broker, const metadata::QueueDef& queue, const Hold& hold) {
  const std::string name = held_queue_name(queue), node = hold_node_name(broker, hold);
  if (hold.cause == HoldCause::vhost_limit)
    return fmt::format("the vhost has reached its limit max-stored-bytes ({}), so {} is held",
                       hold.bytes, name);
  if (hold.cause == HoldCause::outage)
    return fmt::format("{} is unavailable, and node {} has no room for more waiting messages", name,
                       node);
  if (hold.cause == HoldCause::node_alarm)
    return fmt::format("low on {}: {} needs node {}, which has an alarm",
                       broker.alarms().is_set(node, "disk") ? "disk" : "memory", name, node);
  const auto* culprit = broker.catalogue().find_queue(hold.culprit);
  const std::string subject =
      culprit == nullptr || culprit->uid == queue.uid
          ? name
          : fmt::format("{} sends dead letters to {}, which", name, held_queue_name(*culprit));
  return fmt::format("low on {}: {} has grown to {:.1f} MiB on node {}",
                     hold_cause_name(hold.cause), subject,
                     static_cast<double>(hold.bytes) / (1 << 20), node);
}

}  // namespace

std::string held_queue_name(const metadata::QueueDef& queue) {
  constexpr std::size_t kNameMax = 100, kVhostMax = 40;
  return fmt::format("{} '{}' in vhost '{}'", queue.delays ? "delayed exchange" : "queue",
                     cut_for_reason(printable(queue.name), kNameMax),
                     cut_for_reason(printable(queue.vhost), kVhostMax));
}

std::string encode_hold(metadata::QueueUid queue, const Hold& hold) {
  std::string key;
  ByteWriter out(key);
  out.u64(queue);
  out.u8(static_cast<std::uint8_t>(hold.cause));
  out.u64(hold.culprit);
  out.u64(hold.member);
  return key;
}

std::optional<std::pair<metadata::QueueUid, Hold>> decode_hold(std::string_view key,
                                                               std::uint64_t bytes) {
  constexpr std::size_t kKeyBytes = 25;
  if (key.size() < kKeyBytes) return std::nullopt;
  ByteReader in(key);
  const metadata::QueueUid queue = in.u64();
  const std::uint8_t cause = in.u8();
  if (cause > static_cast<std::uint8_t>(HoldCause::memory)) return std::nullopt;
  const metadata::QueueUid culprit = in.u64();
  return std::pair(queue, Hold{static_cast<HoldCause>(cause), culprit, in.u64(), bytes});
}

const char* hold_cause_name(HoldCause cause) {
  switch (cause) {
    case HoldCause::disc: return "disk";
    case HoldCause::memory: return "memory";
    case HoldCause::vhost_limit: return "vhost_limit";
    case HoldCause::outage: return "outage";
    case HoldCause::node_alarm: break;
  }
  return "node_alarm";
}

std::string hold_node_name(Broker& broker, const Hold& hold) {
  if (hold.cause == HoldCause::vhost_limit) return {};
  return hold.member == broker.options().self ? broker.options().node_name
                                              : broker.env().member_name(hold.member);
}

std::string hold_reason(Broker& broker, const metadata::QueueDef& queue, const Hold& hold) {
  return cut_for_reason(whole_hold_reason(broker, queue, hold), kMaxNameBytes);
}

}  // namespace warren::broker

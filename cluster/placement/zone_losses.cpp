#include "cluster/placement/zone_losses.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cluster/metadata/zones.h"

namespace warren::placement {

Zones zones_of(const std::map<std::uint64_t, metadata::MemberDef>& members) {
  Zones zones;
  for (const auto& [id, member] : members)
    if (const std::string_view zone = metadata::zone_of(member); !zone.empty())
      zones[std::string(zone)].emplace_back(id);
  return zones;
}

std::vector<ZoneLoss> zone_losses(const Zones& zones, const SurvivesWithout& metadata,
                                  const QueuesByZone& going_on, std::size_t durable) {
  std::vector<ZoneLoss> out;
  for (const auto& [name, nodes] : zones) {
    const auto counted = going_on.find(name);
    const std::size_t safe = counted == going_on.end() ? 0 : counted->second;
    out.push_back({name, metadata(nodes), durable - std::min(durable, safe)});
  }
  return out;
}

std::string zone_summary(const std::vector<ZoneLoss>& losses, const std::string& advice) {
  std::vector<std::string> parts;
  for (const ZoneLoss& loss : losses) {
    if (!loss.metadata_survives)
      parts.push_back(fmt::format("the loss of zone {} stops the cluster", loss.zone));
    else if (loss.queues_stopped > 0)
      parts.push_back(fmt::format("the loss of zone {} stops {} queue{}", loss.zone,
                                  loss.queues_stopped, loss.queues_stopped == 1 ? "" : "s"));
  }
  if (parts.empty()) return "the cluster survives the loss of any one zone";
  for (const ZoneLoss& loss : losses)
    if (loss.survived()) parts.push_back(fmt::format("zone {} can be lost", loss.zone));
  if (!advice.empty()) parts.push_back(advice);
  return fmt::format("{}", fmt::join(parts, "; "));
}

}  // namespace warren::placement

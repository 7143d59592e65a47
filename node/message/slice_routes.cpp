#include "node/message/slice_routes.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bytes.h"

namespace warren::broker {

const SliceRoutes::Route* SliceRoutes::find(std::uint64_t position) const {
  const auto found = std::ranges::lower_bound(routes, position, {}, &Route::position);
  return found != routes.end() && found->position == position ? &*found : nullptr;
}

SliceRoutes SliceRoutes::take_below(std::uint64_t end) {
  const auto rest = std::ranges::lower_bound(routes, end, {}, &Route::position);
  if (rest == routes.begin()) return {};
  SliceRoutes taken{targets,
                    {std::make_move_iterator(routes.begin()), std::make_move_iterator(rest)}};
  routes.erase(routes.begin(), rest);
  return taken;
}

void SliceRoutes::prepend(const SliceRoutes& earlier) {
  const auto shift = static_cast<std::uint32_t>(targets.size());
  targets.insert(targets.end(), earlier.targets.begin(), earlier.targets.end());
  routes.insert(routes.begin(), earlier.routes.begin(), earlier.routes.end());
  for (std::size_t n = 0; n < earlier.routes.size(); ++n)
    for (std::uint32_t& index : routes[n].awaited) index += shift;
}

std::string SliceRoutes::encode() const {
  std::string bytes;
  ByteWriter out(bytes);
  out.u32(static_cast<std::uint32_t>(targets.size()));
  for (const Target& target : targets) {
    out.u64(target.hash);
    out.u8(static_cast<std::uint8_t>(target.kind));
    out.str8(target.name);
  }
  out.u32(static_cast<std::uint32_t>(routes.size()));
  for (const Route& route : routes) {
    out.u64(route.position);
    out.u8(route.has_arrived ? 1 : 0);
    const bool is_long = route.awaited.size() > UINT16_MAX;
    out.u16(is_long ? 0 : static_cast<std::uint16_t>(route.awaited.size()));
    if (is_long) out.u32(static_cast<std::uint32_t>(route.awaited.size()));
    for (const std::uint32_t index : route.awaited) out.u32(index);
  }
  return bytes;
}

std::optional<SliceRoutes> SliceRoutes::decode(std::string_view bytes) {
  ByteReader in(bytes);
  SliceRoutes all;
  for (std::uint32_t n = in.u32(); n > 0 && in.ok(); --n) {
    all.targets.push_back({in.u64(), static_cast<Target::Kind>(in.u8()), std::string(in.str8())});
    if (all.targets.back().kind > Target::Kind::exchange) return std::nullopt;
  }
  const auto hash_of = [&all](std::uint32_t index) { return all.targets[index].hash; };
  for (std::uint32_t n = in.u32(); n > 0 && in.ok(); --n) {
    Route route{in.u64()};
    const std::uint8_t has_arrived = in.u8();
    route.has_arrived = has_arrived == 1;
    const std::uint16_t few = in.u16();
    for (std::uint32_t left = few != 0 ? few : in.u32(); left > 0 && in.ok(); --left)
      if (route.awaited.emplace_back(in.u32()) >= all.targets.size()) return std::nullopt;
    if (has_arrived > 1 || route.awaited.empty() ||
        !std::ranges::is_sorted(route.awaited, {}, hash_of) ||
        route.position <= (all.empty() ? 0 : all.routes.back().position))
      return std::nullopt;
    all.routes.push_back(std::move(route));
  }
  if (!in.ok() || !in.at_end() || all.empty()) return std::nullopt;
  return all;
}

}  // namespace warren::broker

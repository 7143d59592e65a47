#include "node/queues/queue/delays/stored_route.h"

#include <algorithm>
#include <utility>

#include "base/varint.h"

namespace warren::broker {

std::string StoredRoute::encode() const {
  std::string out(kMark);
  put_varint(out, has_arrived ? 1U : 0U);
  for (const TargetLines::Stop& stop : stops) {
    ByteWriter(out).u64(stop.target);
    put_varint(out, stop.queue_uid);
  }
  return out;
}

std::optional<StoredRoute> StoredRoute::decode(std::string_view bytes) {
  if (!bytes.starts_with(kMark)) return std::nullopt;
  ByteReader in(bytes.substr(kMark.size()));
  StoredRoute route{take_varint(in) != 0, {}};
  while (in.ok() && !in.at_end()) route.stops.push_back({in.u64(), take_varint(in)});
  if (!in.ok() || route.stops.empty() ||
      !std::ranges::is_sorted(route.stops, {}, &TargetLines::Stop::target))
    return std::nullopt;
  return route;
}

std::string_view route_in(const codec::Returns& mark) {
  if (mark.route) return mark.route.bytes();
  const bool has_unshared = !mark.dead() && mark.headers.starts_with(StoredRoute::kMark);
  return has_unshared ? mark.headers : std::string_view();
}

void set_route_in(codec::Returns& mark, std::string route, bool may_share,
                  std::size_t unshared_bytes_max) {
  if (!may_share && route.size() > unshared_bytes_max) route.clear();
  if (route.empty() && route_in(mark).empty()) return;
  if (route.empty()) route = StoredRoute::kMark;
  if (may_share || mark.route)
    mark.route = SharedRoute(std::move(route));
  else
    mark.headers = std::move(route);
}

}  // namespace warren::broker

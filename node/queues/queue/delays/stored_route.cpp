#include "node/queues/queue/delays/stored_route.h"

#include <algorithm>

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

std::string LetterRoute::encode() const {
  std::string out(StoredRoute::kMark);
  put_varint(out, awaited.size());
  for (const std::uint64_t uid : awaited) put_varint(out, uid);
  return out.append(added_headers);
}

LetterRoute LetterRoute::decode(std::string_view bytes) {
  if (!bytes.starts_with(StoredRoute::kMark)) return {{}, bytes};
  ByteReader in(bytes.substr(StoredRoute::kMark.size()));
  LetterRoute route;
  for (std::uint64_t left = take_varint(in); left > 0 && in.ok(); --left)
    route.awaited.push_back(take_varint(in));
  if (!in.ok()) return {};
  route.added_headers = bytes.substr(bytes.size() - in.remaining());
  return route;
}

}  // namespace warren::broker

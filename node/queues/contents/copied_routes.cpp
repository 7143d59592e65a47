#include "node/queues/contents/copied_routes.h"

#include "cluster/metadata/catalogue.h"
#include "node/queues/queue/delays/stored_route.h"

namespace warren::broker {
namespace {

SliceRoutes::Target portable_target(std::uint64_t hash, const metadata::QueueDef* queue) {
  using Kind = SliceRoutes::Target::Kind;
  if (queue == nullptr || !queue->outlasts_clients()) return {hash};
  return {hash, queue->delays ? Kind::exchange : Kind::queue, queue->name};
}

}  // namespace

QueueByUid targets_by_uid(const metadata::Catalogue& catalogue) {
  return [&catalogue](metadata::QueueUid uid) { return catalogue.find_queue(uid); };
}

QueueByTarget targets_by_name(const metadata::Catalogue& catalogue,
                              const metadata::QueueDef& store) {
  return [&catalogue, vhost = store.vhost](const SliceRoutes::Target& target) {
    return target.kind == SliceRoutes::Target::Kind::exchange
               ? catalogue.find_delay(vhost, target.name)
               : catalogue.find_queue(vhost, target.name);
  };
}

void RouteCollector::add(std::uint64_t position, std::string_view stored_route,
                         const QueueByUid& find) {
  if (!routes_.empty() && stored_route == last_route_) {
    routes_.routes.push_back(routes_.routes.back());
    routes_.routes.back().position = position;
    return;
  }
  const auto stored = StoredRoute::decode(stored_route);
  if (!stored) return;
  last_route_ = stored_route;
  SliceRoutes::Route route{position, stored->has_arrived};
  for (const TargetLines::Stop& stop : stored->stops) {
    const auto [known, is_new] = indexes_.try_emplace(
        {stop.target, stop.queue_uid}, static_cast<std::uint32_t>(routes_.targets.size()));
    if (is_new) routes_.targets.push_back(portable_target(stop.target, find(stop.queue_uid)));
    route.awaited.push_back(known->second);
  }
  routes_.routes.push_back(std::move(route));
}

std::string stored_route_of(const SliceRoutes& routes, std::uint64_t position,
                            const std::vector<metadata::QueueUid>& uids) {
  const SliceRoutes::Route* route = routes.find(position);
  if (route == nullptr) return {};
  StoredRoute stored{route->has_arrived, {}};
  for (const std::uint32_t index : route->awaited)
    stored.stops.push_back({routes.targets[index].hash, uids[index]});
  return stored.encode();
}

}  // namespace warren::broker

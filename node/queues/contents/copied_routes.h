#pragma once
// Translates the stored routes of a queue, which name queues by this cluster's uids, to the
// routes of a slice and back.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/metadata/types.h"
#include "node/message/slice_routes.h"

namespace warren::metadata {
class Catalogue;
}

namespace warren::broker {

/// Both return null for a queue that does not exist.
using QueueByUid = std::function<const metadata::QueueDef*(metadata::QueueUid)>;
using QueueByTarget = std::function<const metadata::QueueDef*(const SliceRoutes::Target&)>;

/// The catalogue must outlive the calls of the functions that these two return.
QueueByUid targets_by_uid(const metadata::Catalogue& catalogue);
QueueByTarget targets_by_name(const metadata::Catalogue& catalogue,
                              const metadata::QueueDef& store);

/// Collects the routes of one slice.
class RouteCollector {
 public:
  /// Ignores bytes that are no stored route. Order: by ascending position.
  void add(std::uint64_t position, std::string_view stored_route, const QueueByUid& find);
  SliceRoutes finish() { return std::move(routes_); }

 private:
  SliceRoutes routes_;
  std::string last_route_;  ///< as stored; neighbours usually have the same
  std::map<std::pair<std::uint64_t, metadata::QueueUid>, std::uint32_t> indexes_;
};

/// Returns the encoded StoredRoute of a message, or no bytes if it has none.
/// `uids` has this cluster's uid for each of the targets, or 0.
std::string stored_route_of(const SliceRoutes& routes, std::uint64_t position,
                            const std::vector<metadata::QueueUid>& uids);

}  // namespace warren::broker

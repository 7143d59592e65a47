#pragma once
// The balancer's status as the control methods show it. Pure.

#include <boost/json/object.hpp>
#include <cstddef>

#include "cluster/balancing/status.h"
#include "cluster/membership/standing.h"

namespace warren::server {

/// The most moves, and the most held queues, that a status names.
inline constexpr std::size_t kListedMovesMax = 20;

boost::json::object balancing_summary_json(const balancing::Summary& summary);

/// Every disc node has a row, which lacks its figures until a survey has included it.
boost::json::object balancing_status_json(const balancing::Status& status,
                                          const metadata::Catalogue& catalogue,
                                          const membership::Standings& standings, Millis wall_ms);

}  // namespace warren::server

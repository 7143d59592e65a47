#pragma once
// The recent changes of queue leaders as one member has seen them. The member sends them with its
// sums, because the asking node may not have heard of a handover yet. Pure.

#include <boost/json.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/types.h"
#include "node/broker/failovers.h"

namespace warren::server {

/// Times are ages, so the clocks of the members need not agree.
struct LeaderView {
  static constexpr std::size_t kListedMax = 128;

  std::vector<metadata::QueueUid> leaderless;  ///< the first kListedMax of them
  std::uint64_t leaderless_count{0};
  std::map<std::string, Millis> change_ages;  ///< of the latest change in each virtual host
  std::optional<Millis> unlisted_change_age;  ///< of the latest change beyond kListedMax

  bool operator==(const LeaderView&) const = default;
};

LeaderView leader_view(const std::set<metadata::QueueUid>& leaderless,
                       const broker::Failovers& failovers, Millis wall_ms);

boost::json::object leader_view_json(const LeaderView& view);
/// Reads the field `leaders` of a member's answer. Missing and invalid parts are left out.
LeaderView read_leader_view(const boost::json::object& answer);

}  // namespace warren::server

#pragma once
// The planner's input: the disc nodes and the replicated queues of a cluster at one moment.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace warren::placement {

using MemberId = std::uint64_t;
using QueueId = std::uint64_t;

/// Units: bytes.
struct DiscSpace {
  static constexpr std::uint64_t kUnknown = std::uint64_t{1} << 56;

  std::uint64_t size{kUnknown};
  std::uint64_t room{kUnknown};  ///< the free space above the limit of the alarm
  std::uint64_t shortfall{0};    ///< how far the free space is below that limit
};

struct NodeFacts {
  MemberId id{0};
  std::string zone{};
  std::map<std::string, std::string, std::less<>> tags{};
  DiscSpace disc{};
  std::uint64_t unreclaimed_bytes{0};  ///< of removed copies whose files still exist
  bool is_away{false};                 ///< it does not respond, or is in maintenance
  bool is_lost{false};                 ///< its copies are rebuilt elsewhere
  bool may_lead{true};
  bool is_being_emptied{false};
  bool is_held{false};  ///< an operator has lately removed a copy from it
};

/// A copy that does not have all messages yet.
struct Filling {
  MemberId node{0};
  std::uint64_t bytes_left{0};
};

struct QueueFacts {
  QueueId uid{0};
  MemberId leader{0};
  std::vector<MemberId> replicas{};
  std::vector<MemberId> leaving{};  ///< their copies go when the new ones are complete
  std::vector<Filling> filling{};
  std::uint64_t bytes{0};  ///< of one copy
  std::uint64_t term{0};
  std::uint64_t work{0};  ///< the messages that the leader has received and delivered in `term`

  // UsageHistory derives these two from successive surveys.
  std::uint64_t usual_bytes{0};
  double load{0};  ///< work per second

  std::uint32_t wanted_copies{0};
  std::vector<MemberId> named{};  ///< by the queue's policy
  std::string placement_tag{};    ///< the node tag that takes the place of the zone, or ""
  bool is_stream{false};
  bool is_settled{true};         ///< no change of its copies is under way
  bool awaits_plan{false};       ///< it needs a new copy, and is too large to get one unplanned
  bool has_fixed_leader{false};  ///< only one copy votes
  bool is_held{false};           ///< an operator has lately moved its leader or a copy
};

struct Survey {
  std::vector<NodeFacts> nodes;
  std::deque<QueueFacts> queues;  ///< a growing vector would be copied on the event loop
};

}  // namespace warren::placement

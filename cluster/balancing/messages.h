#pragma once
// The one call with which the balancer surveys a node and gives it orders. Pure.

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cluster/placement/plan.h"

namespace warren::balancing {

using placement::MemberId;
using placement::Move;
using placement::MoveReason;
using placement::QueueId;

inline constexpr const char* kReportMethod = "balancing_report";

/// The facts about a disc node with which any node places a new queue or a small copy.
struct NodeAdvice {
  MemberId id{0};
  std::uint64_t room{0};  ///< after the moves under way
  bool is_short{false}, is_busy{false};
};

/// The part of the balancer's status that every node knows.
struct Summary {
  bool is_paused{false};
  std::uint64_t moves_left{0}, bytes_left{0};
  std::vector<std::string> problems{};  ///< sentences about a lack of room
};

struct Request {
  /// Asks for a page of the queues that the node leads. The other fields are empty then.
  std::optional<QueueId> queues_after{};
  std::vector<NodeAdvice> advice{};
  Summary summary{};
  std::vector<Move> orders{};   ///< to be begun
  std::vector<Move> watched{};  ///< moves of copies that were begun earlier
};

struct MoveProgress {
  enum class State : std::uint8_t { running, done, failed };

  QueueId uid{0};
  State state{State::running};
  std::uint64_t bytes_left{0};
};

struct Report {
  placement::DiscSpace disc{};
  std::uint64_t plan_requests{0};  ///< changes whenever a queue begins to wait for a plan
  std::vector<MoveProgress> moves{};
  std::vector<placement::QueueFacts> queues{};
  QueueId next_page{0};  ///< the next value of `queues_after`; 0 after the last page
  /// Changes with the catalogue, with the leaders, and with the log of any queue. 0 = unknown.
  std::uint64_t activity{0};
};

/// Calls a member, which may be this node. The answer comes once, in a later turn, unless the
/// balancer has ended.
using AskMember =
    std::function<void(MemberId, const Request&, std::function<void(Result<Report>)>)>;

boost::json::object to_json(const Request& request);
boost::json::object to_json(const Report& report);
Request request_from_json(const boost::json::object& object);
/// Errors: corruption.
Result<Report> report_from_json(const boost::json::value& value);

}  // namespace warren::balancing

#pragma once
// Lists the running nodes and the links that an operator should look at, with the evidence. The
// status, the problems API, the metrics and `explain` all show this list. Pure.

#include <boost/json/array.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cluster/membership/member_table.h"
#include "cluster/replica/health/finding.h"

namespace warren::membership {

struct Impairment {
  raft::NodeId node{};
  raft::NodeId peer{};  ///< the other end of a link, or raft::kNoNode
  Reason reason{Reason::slow};
  std::optional<replica::Finding> finding;
  std::string text;  ///< a sentence with the names, the evidence and the consequence
};

std::vector<Impairment> impairments(const MemberTable& table);
/// The field `impaired` of cluster_status.
boost::json::array impairments_json(const MemberTable& table);

}  // namespace warren::membership

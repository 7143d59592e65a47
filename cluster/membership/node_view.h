#pragma once
// What nodes tell each other about their membership in control calls, as JSON.

#include "base/plumbing/json_reader.h"
#include "cluster/membership/rules.h"

#include <boost/json/fwd.hpp>

namespace warren::membership {

/// The answer to `cluster_probe`.
boost::json::object to_json(const NodeView& view);
/// Errors: corruption, when a peer answered something else.
Result<NodeView> view_from_json(const boost::json::value& value);

boost::json::object to_json(const MetadataCopy& copy);
/// Nothing when the value is none.
std::optional<MetadataCopy> copy_from_json(const boost::json::value& value);

boost::json::array members_to_json(const std::vector<metadata::MemberDef>& members);
Result<std::vector<metadata::MemberDef>> members_from_json(const boost::json::value& value);

/// The answer to `member_join`: where the newcomer now belongs.
struct Admission {
  std::string cluster_id, cluster_name;
  std::vector<metadata::MemberDef> members;
  std::vector<std::string> formerly{};  ///< as in LocalState
  Founding founding{};
};
boost::json::object to_json(const Admission& admission);
Result<Admission> admission_from_json(const boost::json::value& value);

boost::json::object to_json(const Founding& founding);

// These read the parts that the state file and the calls have in common. Earlier releases write neither the lists nor
// the founding, so a missing one reads as empty.
std::string read_id(const JsonReader& field, bool may_be_empty = false);
std::vector<std::string> read_ids(const JsonReader& list, std::size_t most = SIZE_MAX);
std::vector<std::string> read_names(const JsonReader& list);
Founding read_founding(const JsonReader& from);

/// What a node knows and needs; `enabled` only where there is a cluster.
boost::json::object to_json(const FlagView& view);
/// Of the node of that name. Errors: corruption.
Result<FlagView> flag_view_from_json(const std::string& node, const boost::json::value& value);

/// The arguments of `member_join`.
struct JoinRequest {
  std::string name, node_id;
  bool ram{false};
  std::string replaces;  ///< the node id that this one follows, or ""
  FlagView flags;        ///< with the name again; `enabled` is not sent
  bool lost{false};      ///< what `replaces` stored is gone or damaged; refused while queues live only there
  bool witness{false};
  /// The node asks to replace a member of its name, whose data is lost.
  bool takes_name{false};
};
boost::json::object to_json(const JoinRequest& request);
/// Errors: invalid_argument naming the field.
Result<JoinRequest> join_request_from_json(const boost::json::object& args);

}  // namespace warren::membership

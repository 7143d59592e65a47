#pragma once
// Lists of the whole cluster, for the tools and for the HTTP API. The asked node asks the other
// members for their rows and merges them with its own, as the method's RowMerger says.
// Owner: the loop's thread.

#include <boost/json.hpp>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/control/admin.h"

namespace warren::server {

/// Whether the node has the memory to gather the rows of the other members now. A listing that is
/// alone always has.
bool has_room_to_gather(Node& node, const std::string& method);

/// A call to some of the other members.
struct MemberQuestion {
  std::vector<std::string> members;
  std::string method;
  boost::json::object args;
};

/// Merges the members' rows of one call, and sends the result to the call's sink. This base class
/// asks all members, passes every row on, and leaves out a member that does not answer.
class RowMerger {
 public:
  explicit RowMerger(AdminCall call) : call_(std::move(call)) {}
  virtual ~RowMerger() = default;

  /// The calls to make. `to_all` asks every other member for its own rows.
  virtual std::vector<MemberQuestion> questions(MemberQuestion to_all) {
    return {std::move(to_all)};
  }
  /// Takes a row of any member, this node included. Returns false when the caller wants no more.
  virtual bool add(const boost::json::object& row) { return call_.sink->row(row); }
  /// Shows a few rows in place of a member that gave no answer. Returns true while there are more.
  virtual bool stand_in(const metadata::MemberDef& /*member*/, const Error& /*why*/) {
    return false;
  }
  /// Does a small step of the work that follows the last row. Returns true while there is more.
  virtual bool finish() { return false; }
  /// Ends the call, which may have another sink here than it had at first.
  void end(const boost::json::object& result) { call_.sink->done(result); }

 protected:
  const AdminCall call_;
};

/// Asks the other members, and returns the sink for this node's own rows. When both have ended,
/// the call ends; its result names the members that gave no answer in `silent_members`.
std::shared_ptr<transport::CallSink> begin_cluster_listing(const AdminCall& call,
                                                           const std::string& method,
                                                           MakeMerger merge);

/// The same without rows of this node, for a caller that makes those itself.
/// Requires: the method is cluster-wide, and the app runs.
void list_other_members(const AdminCall& call, const std::string& method);

}  // namespace warren::server

#pragma once
// The interface through which pure, long-running work reads and changes its own cluster.

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/plumbing/json_reader.h"
#include "base/result.h"
#include "cluster/metadata/catalogue.h"

namespace warren::cluster_access {

namespace json = boost::json;

/// A request or an answer. Message bodies travel in `bytes`, so that they are never escaped.
struct Body {
  json::object fields;
  std::string bytes{};
};
using Reply = std::function<void(Result<Body>)>;
using Done = std::function<void(Result<void>)>;

/// Owner: the loop's thread. No callback is made from inside the call that it was given to.
class ClusterAccess : public Clock {
 public:
  virtual const metadata::Catalogue& catalogue() const = 0;
  /// Commits the commands in order until one fails. No limit of the node applies to them.
  virtual void propose(std::vector<metadata::Command> commands,
                       std::function<void(std::vector<Result<void>>)> done) = 0;
  /// Calls a control method on this node. Its rows are in the field `rows` of the answer, and a
  /// result that it gives as text is in `bytes`.
  virtual void call(const std::string& method, Body request, Reply reply) = 0;
  /// Runs `step` between turns until it returns false.
  virtual void in_slices(std::function<bool()> step) = 0;
  virtual Logger& log() = 0;
};

/// Commits the commands, if there are any. `done` gets the first error. It is called at once if
/// there are no commands.
void commit_all(ClusterAccess& env, std::vector<metadata::Command> commands, Done done);

json::array to_json_array(const std::vector<std::string>& texts);

/// Describes a failure with the fields `error`, `text` and `cause`.
json::object failure_fields(const Error& error);
/// The failure that an answer describes with those fields, if it has them.
Result<void> failure_in(const json::object& object);

}  // namespace warren::cluster_access

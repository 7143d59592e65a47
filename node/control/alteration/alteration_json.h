#pragma once
// Requests and plans of `alter_queue` as JSON. Pure.

#include <boost/json.hpp>

#include "base/result.h"
#include "node/broker/alteration/alteration.h"

namespace warren::server {

/// Reads `type`, `set`, `remove`, `end_former`, `force` and `dry_run`, and ignores other keys.
/// Errors: invalid_argument, for a value of the wrong type, a contradiction or an empty request.
Result<broker::Alteration> read_alteration(const boost::json::object& args);

boost::json::object alteration_json(const broker::AlterationPlan& plan, bool dry_run);

}  // namespace warren::server

#pragma once
// Shows a plan of definitions, and says whether it may be carried out. Pure.

#include <boost/json/object.hpp>
#include <cstddef>

#include "node/broker/reconciliation/definitions_plan.h"

namespace warren::broker {

/// Shape: docs/operate/definitions.md. Of more than `most` steps, the dangerous ones are listed.
boost::json::object plan_report(const DefinitionsPlan& plan, std::size_t most);

/// The fields that a report has unless it is that of an import.
void add_plan_verdict(const DefinitionsPlan& plan, boost::json::object& report);

/// Errors: conflict, naming the first steps that are refused or need force; unavailable, if only
/// queues without a leader are in the way.
Result<void> check_plan(const DefinitionsPlan& plan, bool force);

}  // namespace warren::broker

#pragma once
// Names the object of a command, and compares it with the object that exists. Pure.

#include <string>
#include <vector>

#include "node/broker/reconciliation/definitions_plan.h"

namespace warren::broker {

/// The step for a command of an import. A change without fields would only reorder a text.
PlanStep step_of_command(const metadata::Command& command, const metadata::Catalogue& catalogue);

/// Numbers are equal whatever their width. The mark of an inert object is not compared.
std::vector<FieldChange> differences(const metadata::QueueDef& before,
                                     const metadata::QueueDef& after);
std::vector<FieldChange> differences(const metadata::ExchangeDef& before,
                                     const metadata::ExchangeDef& after);

/// "queue 'orders' in vhost '/'"
std::string subject_of(const PlanStep& step);
/// "x-max-length is 10 instead of 99, durable is ..."
std::string differences_text(const std::vector<FieldChange>& fields);
std::string binding_name(const metadata::BindingDef& binding);

}  // namespace warren::broker

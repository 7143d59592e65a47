#pragma once
// Runs the survey of a change of policies in slices. Owner: the loop's thread.

#include <memory>

#include "node/broker/risks/policy_survey.h"
#include "node/control/admin.h"

namespace warren::server {

/// Requires: the command is not applied yet.
std::shared_ptr<broker::PolicySurvey> begin_policy_survey(const AdminCall& call,
                                                          const metadata::Command& command);

/// Answers the call with `fields` and the report. The report is incomplete if the app stops, or if
/// the survey takes more than half of the time that the caller waits.
void answer_with_policy_effects(const AdminCall& call, std::shared_ptr<broker::PolicySurvey> survey,
                                boost::json::object fields);

}  // namespace warren::server

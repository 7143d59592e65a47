#include "node/control/policies/policy_effects.h"

#include <utility>

namespace warren::server {

std::shared_ptr<broker::PolicySurvey> begin_policy_survey(const AdminCall& call,
                                                          const metadata::Command& command) {
  return std::make_shared<broker::PolicySurvey>(call.broker().catalogue(), std::span(&command, 1),
                                                call.broker().options().consumer_timeout_ms);
}

void answer_with_policy_effects(const AdminCall& call, std::shared_ptr<broker::PolicySurvey> survey,
                                boost::json::object fields) {
  constexpr Millis kLongestWaitMs = 60'000;
  const Millis deadline = call.node.loop().steady_ms() + call.within(kLongestWaitMs) / 2;
  call.node.loop().background_tasks().add(
      "policy_survey",
      [call, deadline, survey = std::move(survey), fields = std::move(fields)]() mutable {
        const bool may_go_on =
            call.app_runs() && !call.sink->closed() && call.node.loop().steady_ms() < deadline;
        if (may_go_on && survey->step(call.broker().catalogue())) return true;
        fields["policy_effects"] = survey->report();
        call.sink->done(fields);
        return false;
      });
  call.node.loop().want_turn();
}

}  // namespace warren::server

#pragma once
// Goes through the queues and exchanges that a change of policies can affect, in small steps. Pure.

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "base/log.h"
#include "node/broker/policies/policy_index.h"
#include "node/broker/risks/policy_report.h"

namespace warren::broker {

/// The survey keeps its own copies of the policies. The commands may therefore be applied, and the
/// catalogue may change in other ways, between its steps.
class PolicySurvey {
 public:
  /// Requires: the commands are not applied yet. Only those for policies count.
  PolicySurvey(const metadata::Catalogue& catalogue, std::span<const metadata::Command> commands,
               Millis default_consumer_timeout);

  /// Indexes one policy, or looks at one object. Returns false when the report is complete.
  bool step(const metadata::Catalogue& catalogue);
  /// Describes the objects that have been looked at so far.
  boost::json::object report() const { return report_.to_json(vhosts_.empty()); }

  /// How often the settings of a queue were compared.
  std::size_t comparisons() const { return comparisons_; }

 private:
  /// A catalogue that has nothing but policies, and its index.
  class Side {
   public:
    void apply(const std::string& vhost, const metadata::Command& command);
    template <class Object>
    AppliedPolicies choose(const Object& object) {
      const metadata::Vhost* vhost = catalogue_.find_vhost(object.vhost);
      return vhost == nullptr ? AppliedPolicies{} : index_.choose(*vhost, object);
    }

   private:
    metadata::Catalogue catalogue_;
    NullLogger log_;
    PolicyIndex index_{log_};
  };
  struct PendingCommand {
    std::string vhost;
    metadata::Command command;
    bool is_change;
  };

  template <class Object>
  PolicyShift shift_of(const Object& object);
  void look_at_queue(const metadata::QueueDef& queue, const metadata::Catalogue& catalogue);

  const Millis default_consumer_timeout_;
  std::deque<PendingCommand> pending_;
  Side before_, after_;
  Side new_policy_;  ///< has the policy that is being set, unless there are other commands too
  std::set<std::string> vhosts_;  ///< The first one is being surveyed.
  std::optional<std::string> last_queue_, last_exchange_;
  std::map<std::string, PolicyEffect> known_effects_;  ///< by all that the effect depends on
  std::size_t comparisons_{0};
  PolicyReport report_;
};

/// Runs a whole survey at once, and returns its report. It is too slow for the event loop.
boost::json::object survey_policies(const metadata::Catalogue& catalogue,
                                    std::span<const metadata::Command> commands,
                                    Millis default_consumer_timeout);

}  // namespace warren::broker

#include "node/migration/steps/tie_checks.h"

#include <fmt/format.h>

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::migration {

namespace {

/// Gives one sentence to all objects with the same tie and the same outcome.
class ChangedTies {
 public:
  explicit ChangedTies(std::string_view kind) : kind_(kind) {}

  void add(const ObjectName& object, const std::vector<broker::PolicyTie>& ties,
           const ReportedPolicies& reported) {
    for (const broker::PolicyTie& tie : ties) {
      const std::string& old = tie.winner->is_operator ? reported.operator_policy : reported.policy;
      if (old == tie.winner->name) continue;
      const std::string outcome = fmt::format(
          "{}; Warren applies '{}', and the old broker {}", broker::name_tied_policies(tie),
          tie.winner->name, old.empty() ? "may apply another one" : fmt::format("'{}'", old));
      Objects& objects = by_outcome_[{object.vhost, outcome}];
      if (++objects.count <= kNamedMax)
        objects.names += fmt::format("{}'{}'", objects.count == 1 ? "" : ", ", object.name);
    }
  }

  void report(Findings& findings) const {
    for (const auto& [key, objects] : by_outcome_) {
      const std::string rest =
          objects.count > kNamedMax ? fmt::format(" and {} more", objects.count - kNamedMax) : "";
      findings.differences.add(fmt::format(
          "for {}{} {}{} in vhost '{}', {}; give the policies different priorities", kind_,
          objects.count == 1 ? "" : "s", objects.names, rest, key.first, key.second));
    }
  }

 private:
  static constexpr std::size_t kNamedMax = 20;
  struct Objects {
    std::size_t count{0};
    std::string names;
  };

  std::string_view kind_;
  std::map<std::pair<std::string, std::string>, Objects> by_outcome_;  ///< by vhost and outcome
};

}  // namespace

void check_policy_ties(const Estate& estate, ExportedPolicies& here, Findings& findings) {
  ChangedTies queues("queue"), exchanges("exchange");
  for (const auto& [name, queue] : estate.queues)
    if (queue.kind != QueueKind::own)
      queues.add(
          name, here.queue_ties({{"vhost", name.vhost}, {"name", name.name}, {"type", queue.type}}),
          queue.reported_policies);
  for (const auto& [name, reported] : estate.exchanges)
    if (!name.name.empty() && !name.name.starts_with(kOwnPrefix))
      exchanges.add(name, here.exchange_ties({{"vhost", name.vhost}, {"name", name.name}}),
                    reported);
  queues.report(findings);
  exchanges.report(findings);
}

}  // namespace warren::migration

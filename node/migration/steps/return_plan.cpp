#include "node/migration/steps/return_plan.h"

#include <fmt/format.h>

#include <utility>

#include "node/migration/steps/loss_checks.h"

namespace warren::migration {

namespace {

/// The old broker's policies also apply to the queues that `back` has yet to declare there.
void check_old_limits(const Estate& estate, const Comparison& comparison, Findings& findings) {
  ExportedPolicies here(ExportedPolicies::Broker::warren, comparison.here);
  ExportedPolicies there(ExportedPolicies::Broker::rabbitmq, estate.definitions);
  for (const json::value& item : array_in(comparison.here, "queues")) {
    const json::object& row = object_of(item);
    const ObjectName name{text_in(row, "vhost"), text_in(row, "name")};
    const std::string type = text_in(object_in(row, "arguments"), "x-queue-type");
    const auto old = estate.queues.find(name);
    check_limits(name, queue_kind(name.name, type, false), here.limits(row),
                 old != estate.queues.end() ? old->second.limits : there.limits(row), Side::old,
                 findings);
  }
}

void check_old_definitions(const Comparison& comparison, Findings& findings) {
  for (const Definition& definition : comparison.only_here)
    if ((!is_topology(definition) || definition.section == "vhosts") && !is_bridge(definition))
      findings.differences.add(definition.identity + " exists only here, and is not copied");
  for (const Definition& definition : comparison.differing)
    findings.differences.add(definition.identity + " differs, and the old broker keeps its value");
  for (const Definition& definition : comparison.only_old)
    if (!is_bridge(definition))
      findings.differences.add(definition.identity + " exists only on the old broker");
}

}  // namespace

json::object make_return_plan(const Estate& estate, const Record& record,
                              const Comparison& comparison, const json::array& contents) {
  constexpr std::size_t kListedMax = 500;
  Findings findings;
  check_old_limits(estate, comparison, findings);
  check_old_definitions(comparison, findings);
  check_retry_permissions(estate, findings);
  json::array queues;
  std::uint64_t total = 0;
  for (const json::value& item : contents) {
    const json::object& row = object_of(item);
    const ObjectName name{text_in(row, "vhost"), text_in(row, "name")};
    const std::uint64_t messages = number_in(row, "messages");
    if (messages == 0 || !estate.scope.includes(name.vhost) || name.name.starts_with(kOwnPrefix))
      continue;
    const bool is_foreign = number_in(row, "uid") < record.first_uid &&
                            !estate.queues.contains(name) && !flag_in(row, "delays");
    if (is_foreign || !estate.vhosts.contains(name.vhost)) {
      findings.left_behind.add(fmt::format(
          "{} keeps {} messages here, because {}", describe("queue", name), messages,
          is_foreign ? "it existed before the migration" : "the old broker lacks that vhost"));
      continue;
    }
    total += messages;
    if (queues.size() < kListedMax)
      queues.push_back(
          json::object{{"vhost", name.vhost}, {"name", name.name}, {"messages", messages}});
  }
  return {{"source", estate.cluster_name},
          {"version", estate.version},
          {"vhosts", estate.scope.names()},
          {"queues", std::move(queues)},
          {"messages", total},
          {"left_behind", to_json_array(findings.left_behind.all())},
          {"differences", to_json_array(findings.differences.all())}};
}

}  // namespace warren::migration

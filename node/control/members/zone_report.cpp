#include "node/control/members/zone_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/majority.h"
#include "cluster/membership/node_tags.h"
#include "cluster/membership/voter_choice.h"
#include "cluster/metadata/witness.h"
#include "cluster/metadata/zones.h"
#include "node/control/admin_values.h"
#include "node/control/views/explanation.h"
#include "node/runtime/node_brief.h"

namespace warren::server {

namespace json = boost::json;

namespace {

std::vector<std::string> sorted_names(const metadata::Catalogue& catalogue,
                                      const std::vector<raft::NodeId>& nodes) {
  std::vector<std::string> names;
  for (const raft::NodeId node : nodes)
    if (const auto* member = catalogue.find_member(node.value)) names.push_back(member->name);
  std::ranges::sort(names);
  return names;
}

/// The advice for a cluster whose disc nodes are in fewer than three zones; "" for any other.
std::string advice_on_zones(const metadata::Catalogue& catalogue) {
  if (metadata::is_witnessed_pair_of_zones(catalogue.members()))
    return "a queue survives the loss of either zone only with exactly two copies (the policy key "
           "replicas), and while both are in sync";
  std::set<std::string_view> zones;
  std::size_t disc_nodes = 0;
  for (const auto& [id, member] : catalogue.members()) {
    if (!member.holds_copies()) continue;
    zones.insert(metadata::zone_of(member));
    ++disc_nodes;
  }
  if (zones.contains("") || zones.size() > 2) return "";
  if (zones.size() == 2 && disc_nodes % 2 == 0)
    return "to survive the loss of either zone, add a witness in a third zone (rabbitmqctl "
           "join_cluster --witness)";
  return "to survive the loss of a zone, spread the disc nodes over three zones";
}

void answer_zone(const AdminCall& call, const ZoneReport& report) {
  const std::string zone = call.text("subject");
  const auto& catalogue = call.broker().catalogue();
  const auto losses = report.losses(*call.app);
  const auto loss = std::ranges::find(losses, zone, &placement::ZoneLoss::zone);
  if (loss == losses.end())
    return call.sink->fail(Errc::not_found, fmt::format("no node is in zone '{}' any more", zone));
  std::vector<std::string> reasons;
  if (!loss->metadata_survives) {
    const std::string advice = advice_on_zones(catalogue);
    reasons.push_back("the cluster's metadata would lose its majority if these nodes failed" +
                      (advice.empty() ? "" : "; " + advice));
  }
  if (loss->queues_stopped > 0)
    reasons.push_back(
        fmt::format("{} durable queue{} would have no majority of running copies outside the zone",
                    loss->queues_stopped, loss->queues_stopped == 1 ? "" : "s"));
  if (!reasons.empty())
    for (std::string& clause :
         membership::uncounted_members(call.app->group()->table(), report.standings(*call.app),
                                       call.app->group()->config().members()))
      reasons.push_back(std::move(clause));
  const auto nodes = sorted_names(catalogue, placement::zones_of(catalogue.members())[zone]);
  Explanation explanation;
  explanation.add_line(fmt::format("zone {} has the nodes {}{}", zone, fmt::join(nodes, ", "),
                                   reasons.empty() ? "; the cluster survives its loss" : ""));
  for (const std::string& reason : reasons) explanation.add_reason(reason);
  call.sink->done(explanation.to_json());
}

}  // namespace

void ZoneReport::add(const std::string& member, const membership::NodeBrief& brief) {
  if (!brief.running) return;
  running_.insert(member);
  for (const auto& [zone, queues] : brief.queues_surviving_zone) going_on_[zone] += queues;
}

membership::Standings ZoneReport::standings(const App& app) const {
  return membership::Standings([this, &table = app.group()->table()](raft::NodeId node) {
    return table.standings().of(node).set(membership::Reason::down,
                                          !running_.contains(table.name(node)));
  });
}

std::vector<placement::ZoneLoss> ZoneReport::losses(const App& app) const {
  const auto& catalogue = app.broker().catalogue();
  const auto survives = [&](const std::vector<raft::NodeId>& zone) {
    return membership::survival(app.group()->config(), standings(app),
                                membership::Ability::secure_metadata, zone)
        .survives();
  };
  return placement::zone_losses(placement::zones_of(catalogue.members()), survives, going_on_,
                                catalogue.queue_shares().durable());
}

void ZoneReport::put(const App& app, json::object& status) const {
  const auto& catalogue = app.broker().catalogue();
  json::object tags;
  for (const auto& [id, member] : catalogue.members())
    if (!member.tags.empty()) tags[member.name] = json::value_from(member.tags);
  if (!tags.empty()) status["node_tags"] = std::move(tags);

  const placement::Zones zones = placement::zones_of(catalogue.members());
  if (!zones.empty() || catalogue.members().size() > membership::kMostMetadataVoters)
    status["metadata_voters"] = strings_json(sorted_names(catalogue, app.group()->config().voters));
  if (zones.empty()) return;

  const auto all = losses(app);
  json::array rows;
  for (const placement::ZoneLoss& loss : all)
    rows.push_back(
        json::object{{"name", loss.zone},
                     {"nodes", strings_json(sorted_names(catalogue, zones.at(loss.zone)))},
                     {"can_lose", loss.survived()},
                     {"metadata_survives", loss.metadata_survives},
                     {"queues_stopped", loss.queues_stopped}});
  json::object& can_lose = status["can_lose"].as_object();
  can_lose["zones"] = std::move(rows);
  can_lose["zone_text"] = placement::zone_summary(all, advice_on_zones(catalogue));
}

void explain_zone(AdminCall& call) {
  const std::string zone = call.text("subject");
  const placement::Zones zones = placement::zones_of(call.broker().catalogue().members());
  if (!zones.contains(zone)) {
    std::vector<std::string> names;
    for (const auto& [name, nodes] : zones) names.push_back(name);
    return call.sink->fail(
        Errc::not_found,
        fmt::format("no node is in zone '{}'; {}", zone,
                    names.empty() ? "set node_tags.zone in each node's rabbitmq.conf"
                                  : fmt::format("the zones are {}", fmt::join(names, ", "))));
  }
  call.node.cluster().ask_members(call.node.cluster().other_names(), "node_brief", {},
                                  call.within(call.node.settings().cluster.status_timeout_ms),
                                  [call](const std::vector<transport::NodeAnswer>& answers) {
                                    if (!call.goes_on()) return;
                                    ZoneReport report;
                                    report.add(call.node.settings().node_name,
                                               node_brief_of(call.node));
                                    for (const auto& one : answers)
                                      if (const auto brief = brief_in(one.answer))
                                        report.add(one.node_name, *brief);
                                    answer_zone(call, report);
                                  });
}

std::vector<std::string> placement_warnings(const metadata::Catalogue& catalogue,
                                            const metadata::Command& command) {
  const auto* policy = std::get_if<metadata::PutPolicy>(&command);
  if (policy == nullptr) return {};
  const json::value definition = parsed_json(policy->def.definition);
  const std::string tag =
      definition.is_object() ? text_in(definition.get_object(), "member-placement-tag") : "";
  if (tag.empty() || membership::is_tag_in_use(catalogue, tag)) return {};
  return {membership::unknown_tag_warning(tag)};
}

}  // namespace warren::server

#include "cluster/membership/impairments.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "cluster/membership/fault_tolerance.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/replica/health/health_monitor.h"
#include "cluster/replica/replica_node.h"

namespace warren::membership {

namespace {

std::string slowness_text(const MemberTable& table, const replica::Finding& finding) {
  const bool is_link = finding.symptom == replica::Symptom::link;
  std::string subject = table.name(finding.node);
  if (is_link) {
    const std::string peer = table.name(finding.peer);
    subject =
        fmt::format("The link between {} and {}", std::min(subject, peer), std::max(subject, peer));
  }
  const char* consequence = is_link ? "; both nodes are demoted" : "; it is demoted";
  return fmt::format("{} {} slow ({}){}", subject, finding.quiet_ms == 0 ? "is" : "was",
                     replica::evidence(finding), finding.is_demoted ? consequence : "");
}

std::string uncounted_text(const MemberTable& table, raft::NodeId node, Reason reason) {
  return table.describe(node, reason) + "; it does not count for fault tolerance";
}

}  // namespace

std::vector<Impairment> impairments(const MemberTable& table) {
  std::vector<Impairment> out;
  for (const replica::Finding& finding : table.replica().health().findings()) {
    const Standing standing = table.standings().of(finding.node);
    if (standing.has(Reason::removed)) continue;
    const bool hangs = finding.is_hung && standing.has(Reason::hung_disc);
    out.push_back({finding.node, finding.peer, hangs ? Reason::hung_disc : Reason::slow, finding,
                   hangs ? uncounted_text(table, finding.node, Reason::hung_disc)
                         : slowness_text(table, finding)});
  }
  for (const auto& [id, member] : table.catalogue().members()) {
    const raft::NodeId node(id);
    if (const auto reason = why_uncounted(table.standings().of(node));
        reason &&
        (*reason != Reason::hung_disc || std::ranges::count(out, node, &Impairment::node) == 0))
      out.push_back(
          {node, raft::kNoNode, *reason, std::nullopt, uncounted_text(table, node, *reason)});
  }
  std::ranges::stable_sort(out, {}, &Impairment::reason);
  return out;
}

boost::json::array impairments_json(const MemberTable& table) {
  boost::json::array rows;
  for (const Impairment& one : impairments(table)) {
    boost::json::object row{
        {"node", table.name(one.node)}, {"reason", reason_name(one.reason)}, {"text", one.text}};
    if (one.peer != raft::kNoNode) row["peer"] = table.name(one.peer);
    if (one.finding) {
      row["symptom"] = replica::symptom_name(one.finding->symptom);
      row["measured_ms"] = one.finding->measured_ms;
      row["usual_ms"] = one.finding->usual_ms;
    }
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace warren::membership

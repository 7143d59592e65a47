#include "node/http/metrics/metrics_standings.h"

#include "cluster/membership/fault_tolerance.h"
#include "cluster/membership/impairments.h"
#include "cluster/metadata/catalogue.h"

namespace warren::http {

void put_standings(MetricsText& text, const membership::MemberTable& table) {
  text.family("warren_member_uncounted", Metric::gauge,
              "1 for a member that answers but does not count for fault tolerance; the label "
              "reason is its standing");
  for (const auto& [id, member] : table.catalogue().members()) {
    const membership::Standing standing = table.standings().of(id);
    text.series(labels({{"member", member.name}, {"reason", standing.name()}}),
                membership::why_uncounted(standing) ? 1 : 0);
  }
  text.family("warren_sick_delay_seconds", Metric::gauge,
              "The measured delay of each node or link that is slow or hung now");
  text.series(labels({{"member", ""}, {"peer", ""}, {"symptom", "none"}}), 0);
  for (const membership::Impairment& one : membership::impairments(table)) {
    if (!one.finding || one.finding->quiet_ms != 0) continue;
    text.series(labels({{"member", table.name(one.node)},
                        {"peer", one.peer == raft::kNoNode ? "" : table.name(one.peer)},
                        {"symptom", symptom_name(one.finding->symptom)}}),
                static_cast<double>(one.finding->measured_ms) / 1000);
  }
}

}  // namespace warren::http

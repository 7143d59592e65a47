#pragma once
// The metrics of the members' standings, and of slow nodes and links.

#include "cluster/membership/member_table.h"
#include "node/http/metrics/metrics_text.h"

namespace warren::http {

void put_standings(MetricsText& text, const membership::MemberTable& table);

}  // namespace warren::http

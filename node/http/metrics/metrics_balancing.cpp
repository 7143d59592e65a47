#include "node/http/metrics/metrics_balancing.h"

#include "node/app/balancing.h"

namespace warren::http {

void put_balancing(MetricsText& text, const server::Balancing& source) {
  const balancing::Summary& summary = source.summary();
  text.one("warren_balancing_paused", Metric::gauge, "1 while an operator has paused balancing",
           summary.is_paused ? 1 : 0);
  text.one("warren_balancing_remaining_moves", Metric::gauge,
           "Moves of copies and leaders that are planned or under way in the cluster",
           static_cast<double>(summary.moves_left));
  text.one("warren_balancing_remaining_bytes", Metric::gauge,
           "Bytes that the cluster's planned moves have yet to copy",
           static_cast<double>(summary.bytes_left));
  text.one("warren_balancing_no_room", Metric::gauge,
           "1 while no node has room for a copy that is missing or must move",
           summary.problems.empty() ? 0 : 1);
}

}  // namespace warren::http

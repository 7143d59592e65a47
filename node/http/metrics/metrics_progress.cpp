#include "node/http/metrics/metrics_progress.h"

namespace warren::http {

void put_progress(MetricsText& text, const server::QueueTotals& queues, Millis wall_ms) {
  const broker::QueueProgress oldest{queues.oldest_arrived_ms};
  text.one("warren_oldest_message_age_seconds", Metric::gauge,
           "Age of the oldest message in the queues of this node that are not parked",
           oldest.oldest_arrived_ms == 0 ? 0 : static_cast<double>(oldest.age_ms(wall_ms)) / 1000);
  text.family("warren_stuck_queues", Metric::gauge,
              "Queues of this node whose messages do not move");
  for (const broker::Stall stall : broker::kStalls) {
    const auto found = queues.stuck.find(stall);
    text.series(labels({{"cause", broker::stall_name(stall)}}),
                found == queues.stuck.end() ? 0 : static_cast<double>(found->second));
  }
}

}  // namespace warren::http

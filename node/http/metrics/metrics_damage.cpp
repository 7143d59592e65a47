#include "node/http/metrics/metrics_damage.h"

#include <algorithm>

#include "node/app/app.h"
#include "node/control/repair/admin_damage.h"

namespace warren::http {

namespace {

void put_queue_faults(MetricsText& text, const broker::QueueFaults& faults) {
  const auto halted = std::ranges::count_if(faults.own(), [](const auto& fault) {
    return fault.second.notice.state == broker::FaultState::halted;
  });
  text.one(
      "warren_out_of_service_queues", Metric::gauge,
      "Queues that an internal fault has stopped on this node, and that no other copy can serve",
      static_cast<double>(halted));
  text.one("warren_out_of_service_copies", Metric::gauge,
           "Copies on this node that an internal fault has stopped",
           static_cast<double>(faults.own().size()));
  text.one("warren_internal_faults_total", Metric::counter,
           "Internal faults that were confined to a queue", static_cast<double>(faults.count()));
}

}  // namespace

void put_damage(MetricsText& text, server::Node& node) {
  put_queue_faults(text, node.app()->broker().queues().faults());
  const auto figures = server::damage_figures(node);
  if (!figures) return;
  text.one("warren_scrub_age_seconds", Metric::gauge,
           "Time since the last scrub ended; before the first, since the store began to count",
           static_cast<double>(figures->scrub_age_ms) / 1000);
  text.one("warren_scrub_faults_total", Metric::counter,
           "Damaged blocks that a scrub or any other reader has found",
           static_cast<double>(figures->faults));
  text.one("warren_repaired_entries_total", Metric::counter,
           "Unreadable log entries that were fetched from other nodes",
           static_cast<double>(figures->entries_repaired));
  text.one("warren_repaired_copies_total", Metric::counter,
           "Damaged copies that were rebuilt as a whole",
           static_cast<double>(figures->copies_rebuilt));
  text.one("warren_queues_damaged", Metric::gauge,
           "Copies on this node with damage that no other node can repair",
           static_cast<double>(figures->queues_damaged));
  text.one("warren_kept_log_bytes", Metric::gauge,
           "Consumed messages that this node keeps on disc for copies that are behind",
           static_cast<double>(figures->kept_log_bytes));
  text.one("warren_kept_log_overflows_total", Metric::counter,
           "Times that a queue dropped such messages because the node's budget was exceeded",
           static_cast<double>(figures->kept_log_overflows));
}

}  // namespace warren::http

#include "node/http/metrics/metrics_flow.h"

#include "node/broker/broker.h"
#include "node/broker/fairness/fair_admission.h"

namespace warren::http {

void put_fair_shares(MetricsText& text, broker::Broker& broker) {
  text.one("warren_publish_window_bytes", Metric::gauge,
           "Bytes that heavy publishers may have in flight",
           static_cast<double>(broker.flow().fairness().window_bytes()));
  text.one("warren_store_behind", Metric::gauge,
           "1 while the store's flushes or compactions slow heavy publishers",
           broker.env().stores().is_behind() ? 1 : 0);
}

void put_link_purposes(MetricsText& text, const references::LinkCounts& counts) {
  text.family("warren_link_payload_bytes_total", Metric::counter,
              "Bytes sent to the other members, by their purpose");
  for (std::size_t n = 0; n < counts.sent_bytes.size(); ++n)
    text.series(labels({{"purpose", references::kPurposeNames.at(n)}}),
                static_cast<double>(counts.sent_bytes.at(n)));
  text.one("warren_link_saved_bytes_total", Metric::counter,
           "Bytes of message bodies in whose place references were sent",
           static_cast<double>(counts.saved_bytes));
  text.one("warren_link_dropped_frames_total", Metric::counter,
           "Frames that had to be sent to this node again, because a referenced body was gone",
           static_cast<double>(counts.lost_frames));
}

void put_memory_budget(MetricsText& text, const broker::Broker& broker) {
  const NodeMemory& memory = broker.memory();
  text.one("warren_memory_budget_bytes", Metric::gauge, "The memory of which each use has a share",
           static_cast<double>(memory.budget()));
  const auto put = [&](const char* name, const char* help, auto figure) {
    text.family(name, Metric::gauge, help);
    for (std::size_t index = 0; index < kMemoryUses; ++index) {
      const auto use = static_cast<MemoryUse>(index);
      text.series(labels({{"use", name_of(use)}}),
                  static_cast<double>((memory.account(use).*figure)()));
    }
  };
  put("warren_memory_used_bytes", "The memory that a use holds", &MemoryAccount::used);
  put("warren_memory_share_bytes", "The memory that a use may hold", &MemoryAccount::share);
}

}  // namespace warren::http

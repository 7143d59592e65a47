#include "node/http/metrics/metrics_quotas.h"

#include <vector>

#include "node/access/limit_names.h"
#include "node/broker/quotas/limit_usage.h"

namespace warren::http {

void put_quotas(MetricsText& text, broker::Broker& broker) {
  using broker::LimitUsage;
  std::vector<LimitUsage> rows = broker::limit_usage(broker);
  const auto put = [&](const char* name, const char* help, auto LimitUsage::*member) {
    if (rows.empty()) return;
    text.family(name, Metric::gauge, help);
    for (const LimitUsage& row : rows)
      if (const broker::Figure figure = row.*member; figure.is_exact())
        text.series(labels({{"scope", row.scope_name()}, {"name", row.name}, {"limit", row.limit}}),
                    static_cast<double>(*figure.value()));
  };
  put("warren_quota_limit", "A limit of a virtual host or user", &LimitUsage::value);
  put("warren_quota_used", "How much of the limit the whole cluster uses", &LimitUsage::used);
  std::erase_if(rows, [](const LimitUsage& row) {
    return row.limit != access::kMaxPublishRate && row.limit != access::kMaxPublishByteRate;
  });
  put("warren_quota_waiting_publishers",
      "Publishers in the whole cluster that wait for the rate limits of the virtual host or user",
      &LimitUsage::waiting);
}

}  // namespace warren::http

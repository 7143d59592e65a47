#include "node/control/views/order_warnings.h"

#include <fmt/format.h>

#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/broker/obeyed_settings.h"
#include "node/runtime/own_call.h"
#include "node/stats/key_reasons.h"

namespace warren::server {

std::string unordered_consumer_reason(broker::Broker& broker, const broker::ServedQueue& queue) {
  const metadata::QueueDef& def = queue.def();
  const broker::QueueSettings settings = obeyed_settings(broker, def, broker.policies_for(def));
  if (!settings.grouping || settings.single_active || def.exclusive) return {};
  for (const auto& consumer : queue.consumers())
    if (consumer.spec.no_ack && !consumer.spec.exclusive)
      return auto_ack_reason(fmt::format("'{}'", consumer.spec.tag));
  return {};
}

void find_order_warnings(const AdminCall& call, const std::string& pattern,
                         std::function<void(std::vector<std::string>)> done) {
  constexpr Millis kLongestSearchMs = 4'000;
  cluster_access::Body request;
  request.fields["vhost"] = call.vhost();
  // The call fails after twice its limit, and the caller must still hear of its change.
  call_own_node(
      call.node, "list_queue_problems", std::move(request), call.within(kLongestSearchMs) / 4,
      [call, pattern, done = std::move(done)](const Result<cluster_access::Body>& answer) {
        const auto* rows = answer && call.app_runs() ? answer->fields.if_contains("rows") : nullptr;
        if (rows == nullptr) return done({});
        std::vector<std::string> warnings;
        for (const boost::json::value& row : rows->as_array()) {
          const auto text = [&row](const char* key) { return text_in(row.as_object(), key); };
          if (text("kind") == kUnorderedConsumerKind && !text("name").empty() &&
              call.broker().access().patterns().matches(pattern, text("name")))
            warnings.push_back(
                fmt::format("queue '{}': {}", printable(text("name")), text("reason")));
        }
        done(std::move(warnings));
      });
}

}  // namespace warren::server

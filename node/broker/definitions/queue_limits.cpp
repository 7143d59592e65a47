#include "node/broker/definitions/queue_limits.h"

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/encoding.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/metadata/inert.h"
#include "node/broker/policies/policy_index.h"

namespace warren::broker {

namespace {

/// A length limit that refuses publishes removes nothing, and is left out.
boost::json::object removing_limits(const QueueSettings& settings) {
  boost::json::object limits;
  const auto add = [&limits](const char* key, std::optional<std::int64_t> value) {
    if (value.value_or(-1) >= 0) limits[key] = *value;
  };
  add("message-ttl", settings.message_ttl_ms);
  add("expires", settings.expires_ms);
  if (settings.overflow == Overflow::drop_head) {
    add("max-length", settings.max_length);
    add("max-length-bytes", settings.max_length_bytes);
  }
  add("max-length-bytes", settings.retention.max_length_bytes);
  add("max-age", settings.retention.max_age_ms);
  return limits;
}

boost::json::array tightened_limits(const boost::json::object& before,
                                    const boost::json::object& after) {
  boost::json::array keys;
  for (const auto& limit : after) {
    const boost::json::value* former = before.if_contains(limit.key());
    if (former == nullptr || former->as_int64() > limit.value().as_int64())
      keys.emplace_back(limit.key());
  }
  return keys;
}

void name_limits_row(boost::json::object& row, const metadata::QueueDef& queue) {
  for (const auto& [key, name] : {std::pair{"vhost", &queue.vhost}, {"name", &queue.name}}) {
    if (is_utf8(*name))
      row[key] = *name;
    else
      row[std::string(key) + "_hex"] = to_hex(*name);
  }
}

}  // namespace

boost::json::array preview_limits(const std::vector<metadata::Command>& commands,
                                  const metadata::Catalogue& catalogue) {
  metadata::Catalogue after = catalogue;
  for (const metadata::Command& command : commands) (void)after.apply(command);
  NullLogger log;
  PolicyIndex policies_before(log), policies_after(log);
  boost::json::array rows;
  for (const auto& entry : after.vhosts()) {
    const metadata::Vhost& vhost = entry.second;
    for (const auto& listed : vhost.queues) {
      const metadata::QueueDef& queue = *listed.second;
      const QueueSettings settings = effective_settings(queue, policies_after.choose(vhost, queue));
      boost::json::object row = removing_limits(settings);
      const bool inert = metadata::is_inert(queue.arguments);
      if (row.empty() && !inert && !settings.dead_letter_exchange) continue;
      if (const auto* former = catalogue.find_queue(queue.vhost, queue.name)) {
        const auto applied = policies_before.choose(*catalogue.find_vhost(queue.vhost), *former);
        auto keys = tightened_limits(removing_limits(effective_settings(*former, applied)), row);
        row["tightened"] = std::move(keys);
      }
      if (inert) row["inert"] = true;
      if (settings.dead_letter_exchange) row["dead_letters"] = true;
      if (queue.type == metadata::QueueType::stream)
        row["segment_bytes"] = settings.retention.segment_bytes;
      name_limits_row(row, queue);
      rows.push_back(std::move(row));
    }
  }
  return rows;
}

}  // namespace warren::broker

#include "node/backup/target_limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/backup/json_fields.h"

namespace warren::backup {

LimitsByQueue read_limits(const json::array& rows) {
  LimitsByQueue all;
  for (const json::value& row : rows) {
    const auto limit = [&row](const char* key) {
      return value_in(row, key).is_number() ? std::optional(number_in(row, key)) : std::nullopt;
    };
    TargetLimits& limits = all[{text_field(row, "vhost"), text_field(row, "name")}];
    limits.ttl_ms = limit("message-ttl");
    limits.expires_ms = limit("expires");
    limits.max_age_ms = limit("max-age");
    limits.max_length = limit("max-length");
    limits.max_bytes = limit("max-length-bytes");
    limits.segment_bytes = number_in(row, "segment_bytes");
    limits.dead_letters = flag_in(row, "dead_letters");
    limits.inert = flag_in(row, "inert");
    for (const json::value& key : array_in(row, "tightened"))
      if (key.is_string()) limits.tightened.emplace_back(key.get_string());
  }
  return all;
}

void add_forwarded(const QueueName& source, const Volume& volume, const LimitsByQueue& limits,
                   Forwarding& forwarding, std::map<QueueName, Volume>& arrivals) {
  const auto passes_on = [&limits](const QueueName& queue) {
    const auto found = limits.find(queue);
    if (found == limits.end()) return queue.delayed;
    const TargetLimits& own = found->second;
    return !own.inert && own.dead_letters && (own.ttl_ms || own.limits_length());
  };
  std::set<QueueName> reached{source};
  for (std::vector<QueueName> open{source}; !open.empty();) {
    const QueueName from = std::move(open.back());
    open.pop_back();
    for (const QueueName& target : forwarding.targets_of(from)) {
      if (!reached.insert(target).second) continue;
      arrivals[target] += volume;
      if (passes_on(target)) open.push_back(target);
    }
  }
}

std::string removal_reason(const TargetLimits& limits, const Volume& live, const Volume& arriving) {
  if (limits.inert || live.messages == 0) return {};
  const std::string holds =
      fmt::format("holds {} live message{}", live.messages, live.messages == 1 ? "" : "s");
  for (const std::string& key : limits.tightened)
    if (!key.starts_with("max-length") || limits.is_exceeded_by(live))
      return fmt::format("{}, which the {} of a policy in the backup could remove", holds, key);
  Volume together = live;
  together += arriving;
  if (arriving.messages == 0 || !limits.is_exceeded_by(together)) return {};
  if (together.bytes < limits.segment_bytes) return {};  // a stream keeps its last segment
  const bool by_count = limits.max_length && together.messages > *limits.max_length;
  return fmt::format("{}, and with {} from the restore its limit of {} {} would drop the oldest",
                     holds, arriving.messages, by_count ? *limits.max_length : *limits.max_bytes,
                     by_count ? "messages" : "bytes");
}

}  // namespace warren::backup

#include "node/ctl/backup/mqtt_state.h"

#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/backup/json_fields.h"

namespace warren::ctl {

Result<json::array> read_mqtt_state(ClusterLink& link, const std::optional<std::string>& vhost) {
  json::array entries;
  json::object args;
  if (vhost) args["vhost"] = *vhost;
  for (;;) {
    const auto page = link.call("read_mqtt_state", args);
    if (!page) return page.error();
    for (const json::value& entry : array_in(*page, "entries")) entries.push_back(entry);
    if (value_in(*page, "from_key").is_null()) return entries;
    for (const char* key : {"from_vhost", "from_key"}) args[key] = value_in(*page, key);
  }
}

Result<> load_mqtt_state(ClusterLink& link, const json::array& entries) {
  constexpr std::size_t kPageEntries = 128, kPageBytes = 256 << 10;
  for (const json::value* at = entries.begin(); at != entries.end();) {
    json::array page;
    for (std::size_t bytes = 0;
         at != entries.end() && page.size() < kPageEntries && bytes < kPageBytes; ++at) {
      if (const json::string* record = value_in(*at, "record").if_string()) bytes += record->size();
      page.push_back(*at);
    }
    json::object args;
    args["entries"] = std::move(page);
    if (const auto loaded = link.call("load_mqtt_state", args); !loaded) return loaded.error();
  }
  return {};
}

}  // namespace warren::ctl

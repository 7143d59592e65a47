#include "node/standby/service/node_profile.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <string>
#include <utility>

#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"
#include "node/standby/link/site_env.h"

namespace warren::server {
namespace {

/// Files come and go during the walk, so errors are ignored.
std::uint64_t bytes_in_folder(const std::string& folder) {
  std::uint64_t sum = 0;
  std::error_code failure, ignored;
  for (std::filesystem::recursive_directory_iterator at(folder, failure), end;
       !failure && at != end; at.increment(failure))
    if (const auto size = at->file_size(ignored); !ignored) sum += size;
  return sum;
}

}  // namespace

boost::json::object NodeProfile::row() {
  boost::json::object row{{"name", node_.settings().node_name}};
  if (node_.app() == nullptr) return row;
  std::set<std::string> protocols;
  for (const boost::json::value& listener : listeners_json(node_))
    protocols.insert(text_in(listener.as_object(), "protocol"));
  protocols.erase("clustering");
  const ResourceMonitor& monitor = node_.app()->monitor();
  boost::json::array alarms;
  if (monitor.memory_alarm()) alarms.emplace_back("memory");
  if (monitor.disk_alarm()) alarms.emplace_back("disk");
  row["plugins"] = standby::to_json_array(node_.running_plugins());
  row["listeners"] = standby::to_json_array({protocols.begin(), protocols.end()});
  row["alarms"] = std::move(alarms);
  if (node_.local_state().ram) return row;
  measure_store();
  row["stored_bytes"] = store_->bytes;
  row["free_bytes"] = monitor.disk_free() - std::min(monitor.disk_free(), monitor.disk_limit());
  return row;
}

void NodeProfile::measure_store() {
  constexpr Millis kEveryMs = 10'000;
  const Millis now = node_.loop().steady_ms();
  if (now < store_->due || std::exchange(store_->measuring, true)) return;
  store_->due = now + kEveryMs;
  node_.loop().background().run([size = store_, folder = node_.settings().data_dir + "/store"] {
    return [size, bytes = bytes_in_folder(folder)] {
      size->bytes = bytes;
      size->measuring = false;
    };
  });
}

}  // namespace warren::server

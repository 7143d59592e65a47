#include "node/control/views/unroutable_keys.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/control/listings/cluster_listing.h"

namespace warren::server {

namespace {

namespace json = boost::json;

std::size_t event_limit(const AdminCall& call) {
  constexpr std::int64_t kDefault = 200, kMost = 1'000;
  return static_cast<std::size_t>(
      std::clamp<std::int64_t>(call.number("limit", kDefault), 1, kMost));
}

/// Keeps the rows with the latest `time`. Rows of the same time stay in the order of their arrival.
class NewestRows final : public RowMerger {
 public:
  using RowMerger::RowMerger;

  bool add(const json::object& row) override {
    rows_.emplace(integer_in(row, "time"), row);
    if (rows_.size() > limit_) rows_.erase(std::prev(rows_.end()));
    return true;
  }
  bool finish() override {
    if (rows_.empty()) return false;
    return call_.sink->row(rows_.extract(rows_.begin()).mapped());
  }

 private:
  const std::size_t limit_{event_limit(call_)};
  std::multimap<std::int64_t, json::object, std::greater<>> rows_;
};

std::unique_ptr<RowMerger> merge_newest_rows(const AdminCall& call) {
  return std::make_unique<NewestRows>(call);
}

void list_unroutable(AdminCall& call) {
  struct Listed {
    std::string vhost, exchange;
    broker::Unroutable<std::string> key;
  };
  std::multimap<Millis, Listed, std::greater<>> listed;
  const std::vector<std::string> names = call.vhosts();
  const std::set<std::string> vhosts(names.begin(), names.end());
  const std::string only = call.text("exchange") == "amq.default" ? "" : call.text("exchange");
  const std::size_t limit = event_limit(call);
  for (const auto& exchange : call.broker().totals.unroutable.exchanges()) {
    const auto counts = exchange.counts.lock();
    if (!counts || counts->deleted || !vhosts.contains(exchange.vhost) ||
        (call.args.contains("exchange") && counts->name != only))
      continue;
    for (const auto& key : exchange.keys) {
      if (listed.size() == limit && key.time_ms <= listed.rbegin()->first) break;
      listed.emplace(key.time_ms, Listed{exchange.vhost, counts->name, key});
      if (listed.size() > limit) listed.erase(std::prev(listed.end()));
    }
  }
  call.in_slices("list_unroutable", [listed = std::move(listed)](const AdminCall& call) mutable {
    if (listed.empty()) return false;
    const auto [vhost, exchange, key] = std::move(listed.extract(listed.begin()).mapped());
    return call.sink->row({{"time", key.time_ms},
                           {"node", call.node.settings().node_name},
                           {"vhost", vhost},
                           {"exchange", exchange},
                           {"routing_key", key.routing_key},
                           {"count", key.count},
                           {"outcome", key.was_returned ? "returned" : "dropped"},
                           {"user", key.user},
                           {"connection", key.connection},
                           {"queue", key.queue}});
  });
}

}  // namespace

void add_unroutable_key_methods(AdminTable& table) {
  table["list_unroutable"] = cluster_list(Needs::app_and_vhost, list_unroutable, merge_newest_rows);
}

}  // namespace warren::server

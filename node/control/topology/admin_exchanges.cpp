// Listings of exchanges: what they are, what came into them, and what they hold back.

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/metadata/hash_exchange.h"
#include "cluster/metadata/walk.h"
#include "node/broker/routing/holding.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/listings/rates.h"
#include "node/control/listings/row_mergers.h"
#include "node/control/messages/delayed_messages.h"
#include "node/queues/queue/queue.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// The delayed message counts that other nodes report, by vhost and exchange.
using DelayedMessages = std::map<std::pair<std::string, std::string>, std::uint64_t>;

/// Nothing when another node leads the exchange's queue.
std::optional<std::uint64_t> delayed_here(const AdminCall& call, const metadata::QueueDef& def) {
  const auto queue = call.broker().queues().queue(def.uid);
  if (!queue) return std::nullopt;
  const auto stats = queue->stats();
  return stats.ready + stats.unacked;
}

json::object exchange_row(const AdminCall& call, const metadata::ExchangeDef& def,
                          const DelayedMessages& delayed) {
  const auto* policy = call.broker().policies_for(def).policy;
  json::object row{{"name", def.name},
                   {"vhost", def.vhost},
                   {"type", def.type},
                   {"durable", def.durable},
                   {"auto_delete", def.auto_delete},
                   {"internal", def.internal},
                   {"arguments", table_json(def.arguments)},
                   {"policy", policy == nullptr ? "" : policy->name},
                   {"user_who_performed_action", def.user}};
  if (is_hash_exchange(def))
    row[metadata::kHashAlgorithmField] = hash_algorithm_name(def.hash_algorithm);
  // The queue of an exchange that deduplicates holds its keys too, so its length is not the number
  // of delayed messages.
  const auto holding = broker::routing::holding_of(def);
  if (!holding.delays || holding.deduplicates) return row;
  const auto* queue = call.broker().catalogue().find_delay(def.vhost, def.name);
  const auto found = delayed.find({def.vhost, def.name});
  if (const auto here = queue == nullptr ? std::nullopt : delayed_here(call, *queue))
    row["messages_delayed"] = *here;
  else if (found != delayed.end())
    row["messages_delayed"] = found->second;
  return row;
}

/// The default exchange is not in the catalogue, but listings show it.
json::object default_exchange_row(const std::string& vhost) {
  return {{"name", ""},
          {"vhost", vhost},
          {"type", "direct"},
          {"durable", true},
          {"auto_delete", false},
          {"internal", false},
          {"arguments", json::array{}},
          {"policy", ""},
          {"user_who_performed_action", "rmq-internal"}};
}

void show_exchanges(const AdminCall& call, const DelayedMessages& delayed) {
  if (call.args.contains("name")) {  // only this one
    const std::string name = call.text("name");
    const auto* def = call.broker().catalogue().find_exchange(call.vhost(), name);
    if (def != nullptr)
      call.sink->row(exchange_row(call, *def, delayed));
    else if (name.empty())
      call.sink->row(default_exchange_row(call.vhost()));
    return call.sink->done(json::object{});
  }
  call.in_slices(
      "list_exchanges", [vhosts = call.vhosts(), at = std::size_t{0}, begun = false, delayed,
                         walk = metadata::Walk<std::string>()](const AdminCall& call) mutable {
        const auto* vhost =
            at < vhosts.size() ? call.broker().catalogue().find_vhost(vhosts[at]) : nullptr;
        if (vhost != nullptr && !begun && !vhost->exchanges.contains(""))
          call.sink->row(default_exchange_row(vhosts[at]));
        begun = true;
        if (vhost != nullptr && walk.some(vhost->exchanges, 1, [&](const auto&, const auto& def) {
              call.sink->row(exchange_row(call, def, delayed));
            }))
          return true;
        begun = false;
        walk = {};
        return ++at < vhosts.size();
      });
}

void show_delayed(const AdminCall& call, const metadata::QueueDef& def) {
  if (const auto count = delayed_here(call, def))
    call.sink->row({{"vhost", def.vhost}, {"name", def.name}, {"messages_delayed", *count}});
}

void list_delayed(AdminCall& call) {
  if (call.args.contains("name")) {
    if (const auto* def = call.broker().catalogue().find_delay(call.vhost(), call.text("name")))
      show_delayed(call, *def);
    return call.sink->done(json::object{});
  }
  call.in_slices("list_delayed",
                 [walk = metadata::VhostWalk<>(call.vhosts())](const AdminCall& call) mutable {
                   return walk.some(call.broker().catalogue(), &metadata::Vhost::delays, 16,
                                    [&](const auto&, const auto& def) { show_delayed(call, def); });
                 });
}

/// Each node knows the delayed messages of the exchanges whose queues it leads. A count that no
/// node reports in time is omitted.
void list_exchanges(AdminCall& call) {
  const auto vhosts = call.vhosts();
  const bool any = std::any_of(vhosts.begin(), vhosts.end(), [&](const std::string& name) {
    const auto* vhost = call.broker().catalogue().find_vhost(name);
    if (vhost == nullptr) return false;
    return call.args.contains("name") ? vhost->delays.contains(call.text("name"))
                                      : !vhost->delays.empty();
  });
  const auto others = call.node.cluster().other_names();
  if (!any || others.empty()) return show_exchanges(call, {});
  json::object args = call.args;
  args.erase("columns");  // the caller's columns do not apply
  call.node.cluster().ask_members(others, "list_delayed", args,
                                  call.within(call.node.settings().cluster.status_timeout_ms),
                                  [call](const std::vector<transport::NodeAnswer>& answers) {
                                    DelayedMessages delayed;
                                    for (const auto& one : answers)
                                      if (one.answer)
                                        for (const auto& row : one.answer->rows)
                                          delayed[{text_in(row, "vhost"), text_in(row, "name")}] =
                                              row.at("messages_delayed").to_number<std::uint64_t>();
                                    if (!call.sink->closed() && call.node.app() == call.app)
                                      show_exchanges(call, delayed);
                                  });
}

/// Lists the publish counts of this node, for each exchange that was published to.
void list_exchange_counts(AdminCall& call) {
  call.in_slices("list_exchange_counts", [vhosts = call.vhosts(), at = std::size_t{0},
                                          rates = Rates(call),
                                          walk = metadata::Walk<std::string>()](
                                             const AdminCall& call) mutable {
    auto* vhost = at < vhosts.size() ? call.broker().vhost(vhosts[at]) : nullptr;
    const auto show = [&](const std::string& name, const auto& counts) {
      if (counts->publish_in == 0) return;
      json::object stats;
      rates.put(stats, ExchangeColumns::stats,
                std::array{static_cast<std::int64_t>(counts->publish_in),
                           static_cast<std::int64_t>(counts->publish_out)},
                rates.wanted() ? rates.sampler()->exchange(vhosts[at], name) : nullptr,
                RangeOf::msg_rates);
      call.sink->row({{"vhost", vhosts[at]}, {"name", name}, {"message_stats", std::move(stats)}});
    };
    if (vhost != nullptr && call.args.contains("name")) {
      const auto named = vhost->exchanges.find(call.text("name"));
      if (named != vhost->exchanges.end()) show(named->first, named->second);
    } else if (vhost != nullptr && walk.some(vhost->exchanges, 1, show)) {
      return true;
    }
    walk = {};
    return ++at < vhosts.size();
  });
}

}  // namespace

void add_exchange_methods(AdminTable& table) {
  table["list_exchanges"] = reading(Needs::app_and_vhost, list_exchanges);
  table["list_exchange_counts"] =
      cluster_list(Needs::app_and_vhost, list_exchange_counts, merge_exchange_counts);
  table["list_delayed"] = reading(Needs::app_and_vhost, list_delayed);
  add_delayed_message_methods(table);
}

}  // namespace warren::server

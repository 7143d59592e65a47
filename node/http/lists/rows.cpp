#include "node/http/lists/rows.h"

#include <fmt/chrono.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <set>
#include <tuple>

#include "base/plumbing/json_reader.h"
#include "node/http/lists/listing.h"
#include "node/stats/counter_sums.h"

namespace warren::http {

namespace json = boost::json;

using server::add_counters;

namespace {

void empty_is_null(json::object& row, std::initializer_list<const char*> columns) {
  for (const char* column : columns)
    if (auto* value = row.if_contains(column);
        value != nullptr && value->is_string() && value->get_string().empty())
      *value = nullptr;
}

/// Tools take counters that are missing for "never".
void never_is_absent(json::object& row) {
  const json::object& stats = object_in(row, "message_stats");
  if (std::none_of(stats.begin(), stats.end(), [](const auto& entry) {
        return entry.value().is_number() && entry.value() != 0;
      }))
    row.erase("message_stats");
}

void open_table(json::object& row, const char* column) {
  json::value plain = plain_table(value_in(row, column));
  row[column] = std::move(plain);
}

void append(json::array& out, const json::array* more) {
  if (more != nullptr) out.insert(out.end(), more->begin(), more->end());
}

}  // namespace

json::object connection_details(std::string_view connection) {
  // A shovel's connection within the node has no address, but typed clients require both fields.
  json::object out{{"name", connection}, {"peer_host", ""}, {"peer_port", 0}};
  const std::string_view peer = connection.substr(0, connection.find(" -> "));
  const auto colon = peer.rfind(':');
  if (colon == std::string_view::npos) return out;
  std::string_view host = peer.substr(0, colon);
  const std::string_view digits = peer.substr(colon + 1);
  std::uint16_t port = 0;
  const auto [end, ec] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (ec != std::errc{} || end != digits.data() + digits.size()) return out;
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  out["peer_host"] = host;
  out["peer_port"] = port;
  return out;
}

std::string_view connection_of(std::string_view channel) {
  return channel.substr(0, channel.rfind(" ("));
}

/// The nodes of pids such as <rabbit@host.example.org.1671646000.58.0>.
json::array nodes_of(const json::object& row, std::string_view pids) {
  json::array out;
  for (const json::value& pid : array_in(row, pids)) {
    if (!pid.is_string()) continue;
    std::string_view node = pid.get_string();
    for (int part = 0; part < 3; ++part) node = node.substr(0, node.rfind('.'));
    if (!node.empty()) out.emplace_back(node.substr(1));
  }
  return out;
}

/// As 2026-12-22T15:12:39.891+00:00.
std::string time_text(std::uint64_t unix_ms) {
  constexpr std::uint64_t kYear10000 = 253'402'300'800'000;
  unix_ms = std::min(unix_ms, kYear10000 - 1);
  const auto seconds = static_cast<std::time_t>(unix_ms / 1000);
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}+00:00", fmt::gmtime(seconds), unix_ms % 1000);
}

json::object queue_json(json::object row) {
  open_table(row, "arguments");
  if (text_view_in(row, "type") != "classic") row.erase("idle_since");  // as there
  if (const std::uint64_t since = number_in(row, "idle_since"); since != 0)
    row["idle_since"] = time_text(since);
  if (json::array mirrors = nodes_of(row, "slave_pids"); !mirrors.empty()) {
    row["slave_nodes"] = std::move(mirrors);
    row["synchronised_slave_nodes"] = nodes_of(row, "synchronised_slave_pids");
  }
  empty_is_null(
      row, {"policy", "operator_policy", "exclusive_consumer_tag", "single_active_consumer_tag"});
  never_is_absent(row);
  if (object_in(row, "effective_policy_definition").empty())
    row["effective_policy_definition"] = json::object{};
  if (text_view_in(row, "type") == "quorum") {  // 3.10 has another name for it there
    json::value active = value_in(row, "single_active_consumer_tag");
    row["single_active_consumer_ctag"] = std::move(active);
  }
  for (const char* key :
       {"pid", "owner_pid", "exclusive_consumer_pid", "slave_pids", "synchronised_slave_pids",
        "mirror_pids", "synchronised_mirror_pids", "disk_reads", "disk_writes"})
    row.erase(key);
  return row;
}

json::object connection_json(json::object row) {
  open_table(row, "client_properties");
  if (text_view_in(row, "protocol") == "{0,9,1}") row["protocol"] = "AMQP 0-9-1";
  if (text_view_in(row, "protocol") == "{1,0}") row["protocol"] = "AMQP 1-0";
  row["type"] = "network";
  json::value user = value_in(row, "user");
  row["user_who_performed_action"] = std::move(user);
  empty_is_null(row,
                {"ssl_protocol", "ssl_key_exchange", "ssl_cipher", "ssl_hash", "peer_cert_subject",
                 "peer_cert_issuer", "peer_cert_validity", "wait_reason", "wait_text"});
  if (text_view_in(row, "user_provided_name").empty()) row.erase("user_provided_name");
  row.erase("pid");
  return row;
}

json::object channel_json(json::object row) {
  row["connection_details"] = connection_details(connection_of(text_view_in(row, "name")));
  never_is_absent(row);
  json::value user = value_in(row, "user");
  row["user_who_performed_action"] = std::move(user);
  row.erase("pid");
  row.erase("connection");
  return row;
}

namespace {

/// The n of "connection (n)"; 0 when there is none.
std::int64_t channel_number(std::string_view channel) {
  std::int64_t number = 0;
  const auto open = channel.rfind('(');
  if (open != std::string_view::npos)
    std::from_chars(channel.data() + open + 1, channel.data() + channel.size(), number);
  return number;
}

}  // namespace

json::object consumer_json(const json::object& row) {
  const std::string_view channel_name = text_view_in(row, "channel_name");
  const std::string_view connection = connection_of(channel_name);
  json::object channel = connection_details(connection);
  channel["connection_name"] = connection;
  channel["name"] = channel_name;
  channel["number"] = channel_number(channel_name);
  channel["node"] = text_view_in(row, "node");
  channel["user"] = text_view_in(row, "user");
  json::object out{{"queue", json::object{{"name", text_view_in(row, "queue_name")},
                                          {"vhost", text_view_in(row, "vhost")}}},
                   {"channel_details", std::move(channel)}};
  for (const char* column : {"consumer_tag", "ack_required", "prefetch_count", "active",
                             "activity_status", "exclusive", "consumer_timeout"})
    out[column] = value_in(row, column);
  out["arguments"] = plain_table(value_in(row, "arguments"));
  return out;
}

void sort_rows(json::array& rows) {
  const auto key = [](const json::value& value) {
    const auto* row = value.if_object();
    return row == nullptr ? std::tuple<std::string_view, std::string_view>{}
                          : std::tuple(text_view_in(*row, "vhost"), text_view_in(*row, "name"));
  };
  std::stable_sort(rows.begin(), rows.end(),
                   [&key](const json::value& a, const json::value& b) { return key(a) < key(b); });
}

json::array nodes_json(json::array rows) {
  std::set<std::string, std::less<>> running;
  for (const auto& value : rows)
    if (const auto* row = value.if_object();
        row != nullptr && value_in(*row, "running") == json::value(true))
      running.emplace(text_view_in(*row, "name"));
  json::array out;
  for (auto& value : rows) {
    if (!value.is_object()) continue;
    json::object row = std::move(value.get_object());
    row.erase("totals");
    row.erase("listeners");
    // Who does not run is no partition.
    if (const auto* cut = value_in(row, "partitions").if_array()) {
      json::array kept;
      std::copy_if(
          cut->begin(), cut->end(), std::back_inserter(kept), [&running](const json::value& name) {
            return name.is_string() && running.contains(std::string_view(name.get_string()));
          });
      row["partitions"] = std::move(kept);
    }
    out.push_back(std::move(row));
  }
  sort_rows(out);
  return out;
}

namespace {

/// The parts of `from` that are counters of messages in queues and of bytes, with their details.
json::object parts(const json::object& from, std::initializer_list<const char*> names) {
  json::object out;
  for (const char* name : names)
    for (const std::string& key : {std::string(name), std::string(name) + "_details"})
      if (const auto* value = from.if_contains(key)) out[key] = *value;
  return out;
}

}  // namespace

void add_vhost(VhostTotals& to, const json::object& numbers) {
  to.consumers += number_in(numbers, "consumers");
  to.connections += number_in(numbers, "connections");
  to.channels += number_in(numbers, "channels");
  json::object lengths = parts(numbers, {"messages", "messages_ready", "messages_unacknowledged"});
  if (!lengths.contains("messages"))
    lengths["messages"] =
        number_in(numbers, "messages_ready") + number_in(numbers, "messages_unacknowledged");
  add_counters(to.lengths, lengths);
  add_counters(to.traffic, parts(numbers, {"recv_oct", "send_oct"}));
  add_counters(to.message_stats, object_in(numbers, "message_stats"));
}

NodeSums sum_nodes(const json::array& rows, const std::function<bool(std::string_view)>& counts) {
  NodeSums sums;
  add_counters(sums.all.lengths,
               {{"messages", 0}, {"messages_ready", 0}, {"messages_unacknowledged", 0}});
  for (const auto& value : rows) {
    const auto* row = value.if_object();
    if (row == nullptr) continue;
    append(sums.listeners, value_in(*row, "listeners").if_array());
    append(sums.contexts, value_in(*row, "contexts").if_array());
    const json::object& totals = object_in(*row, "totals");
    add_counters(sums.churn_rates, object_in(totals, "churn_rates"));
    for (const auto& [vhost, numbers] : object_in(totals, "vhosts")) {
      const auto* of_vhost = numbers.if_object();
      if (of_vhost == nullptr || !counts(vhost)) continue;
      add_vhost(sums.all, *of_vhost);
      add_vhost(sums.vhosts[std::string(vhost)], *of_vhost);
    }
  }
  return sums;
}

}  // namespace warren::http

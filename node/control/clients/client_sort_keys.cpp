#include "node/control/clients/client_sort_keys.h"

#include <map>
#include <string>
#include <type_traits>

#include "node/control/listings/rates.h"
#include "node/stats/sample_json.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace {

template <class Object>
using SortKeyTable = std::map<std::string_view, SortKey (*)(const Object&)>;

template <class Value>
SortKey as_sort_key(const Value& value) {
  if constexpr (std::is_same_v<Value, bool>)
    return SortKey::of(value ? "true" : "false");
  else if constexpr (std::is_arithmetic_v<Value>)
    return SortKey::of(static_cast<double>(value));
  else
    return SortKey::of(value);
}

SortKey rate_as_sort_key(const Track* track, std::size_t column) {
  return SortKey::of(track == nullptr ? 0.0 : rounded_rate(track->rate(column)));
}

ChannelSortKey message_stats_sort_key(const Rates& rates, std::string_view column) {
  for (const Column& counter : MessageColumns::stats) {
    const std::string name = std::string("message_stats.") + counter.name;
    if (column != name && column != name + "_details.rate") continue;
    return [rates, at = counter.at, is_rate = column != name](const broker::Client& client,
                                                              const broker::ChannelInfo& channel) {
      const MessageValues values = values_of(channel.counts);
      if (!rates.wanted() || values == MessageValues{}) return SortKey{};  // the API omits them
      return is_rate ? rate_as_sort_key(rates.sampler()->channel(client.id(), channel.number), at)
                     : as_sort_key(values[at]);
    };
  }
  return {};
}

}  // namespace

ConnectionSortKey connection_sort_key(const AdminCall& call, std::string_view column) {
  using broker::Client;
  static const SortKeyTable<Client> kKeys{
      {"", [](const Client&) { return SortKey{}; }},
      {"name", [](const Client& c) { return as_sort_key(c.name()); }},
      {"vhost", [](const Client& c) { return as_sort_key(c.vhost_name()); }},
      {"user", [](const Client& c) { return as_sort_key(c.user()); }},
      {"state", [](const Client& c) { return as_sort_key(c.state_name()); }},
      {"channels", [](const Client& c) { return as_sort_key(c.info().channels); }},
      {"channel_max", [](const Client& c) { return as_sort_key(c.info().channel_max); }},
      {"frame_max", [](const Client& c) { return as_sort_key(c.info().frame_max); }},
      {"timeout", [](const Client& c) { return as_sort_key(c.info().heartbeat_s); }},
      {"send_pend", [](const Client& c) { return as_sort_key(c.info().output_bytes); }},
      {"auth_mechanism", [](const Client& c) { return as_sort_key(c.mechanism()); }},
      {"connected_at", [](const Client& c) { return as_sort_key(c.connected_at()); }},
      {"ssl", [](const Client& c) { return as_sort_key(c.peer().tls); }},
      {"peer_host", [](const Client& c) { return as_sort_key(c.peer().peer_host); }},
      {"peer_port", [](const Client& c) { return as_sort_key(c.peer().peer_port); }},
      {"recv_oct", [](const Client& c) { return as_sort_key(c.traffic().recv_oct); }},
      {"send_oct", [](const Client& c) { return as_sort_key(c.traffic().send_oct); }},
      {"memory", [](const Client& c) { return as_sort_key(memory_bytes_of(c)); }},
  };
  if (const auto found = kKeys.find(column); found != kKeys.end()) return found->second;
  if (column == "node")
    return [key = as_sort_key(call.node.settings().node_name)](const Client&) { return key; };
  for (const Column& counter : TrafficColumns::stats)
    if (column == std::string(counter.name) + "_details.rate")
      return [rates = Rates(call), at = counter.at](const Client& client) {
        return rates.wanted() ? rate_as_sort_key(rates.sampler()->connection(client.id()), at)
                              : SortKey{};
      };
  return {};
}

ChannelSortKey channel_sort_key(const AdminCall& call, std::string_view column) {
  using broker::ChannelInfo, broker::Client;
  static const SortKeyTable<ChannelInfo> kKeys{
      {"number", [](const ChannelInfo& c) { return as_sort_key(c.number); }},
      {"confirm", [](const ChannelInfo& c) { return as_sort_key(c.confirm); }},
      {"consumer_count", [](const ChannelInfo& c) { return as_sort_key(c.consumers); }},
      {"prefetch_count", [](const ChannelInfo& c) { return as_sort_key(c.prefetch); }},
      {"messages_unacknowledged", [](const ChannelInfo& c) { return as_sort_key(c.unacked); }},
      {"messages_unconfirmed", [](const ChannelInfo& c) { return as_sort_key(c.unconfirmed); }},
      {"messages_uncommitted", [](const ChannelInfo& c) { return as_sort_key(c.uncommitted); }},
  };
  if (const auto found = kKeys.find(column); found != kKeys.end())
    return
        [key = found->second](const Client&, const ChannelInfo& channel) { return key(channel); };
  if (column == "name")
    return [](const Client& client, const ChannelInfo& channel) {
      return SortKey::of(client.channel_name(channel.number));
    };
  if (column.empty() || column == "vhost" || column == "user" || column == "node")
    return [key = connection_sort_key(call, column)](const Client& client, const ChannelInfo&) {
      return key(client);
    };
  return message_stats_sort_key(Rates(call), column);
}

ConsumerSortKey consumer_sort_key(std::string_view column) {
  using broker::ConsumerInfo, metadata::QueueDef;
  static const SortKeyTable<ConsumerInfo> kKeys{
      {"", [](const ConsumerInfo&) { return SortKey{}; }},
      {"consumer_tag", [](const ConsumerInfo& c) { return as_sort_key(c.spec.tag); }},
      {"prefetch_count", [](const ConsumerInfo& c) { return as_sort_key(c.spec.prefetch); }},
      {"ack_required", [](const ConsumerInfo& c) { return as_sort_key(!c.spec.no_ack); }},
      {"active", [](const ConsumerInfo& c) { return as_sort_key(c.active); }},
      {"channel_details.name",
       [](const ConsumerInfo& c) { return as_sort_key(c.spec.channel_name); }},
      {"channel_details.user", [](const ConsumerInfo& c) { return as_sort_key(c.spec.user); }},
  };
  if (const auto found = kKeys.find(column); found != kKeys.end())
    return [key = found->second](const QueueDef&, const ConsumerInfo& consumer) {
      return key(consumer);
    };
  if (column == "queue.name")
    return [](const QueueDef& queue, const ConsumerInfo&) { return as_sort_key(queue.name); };
  if (column == "queue.vhost")
    return [](const QueueDef& queue, const ConsumerInfo&) { return as_sort_key(queue.vhost); };
  return {};
}

}  // namespace warren::server

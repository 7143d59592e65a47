#pragma once
// The sort keys of connections, channels and consumers, by the names of the HTTP API's columns.
// Each function returns an empty function for a column that only the whole row has.

#include <functional>
#include <string_view>

#include "node/broker/client.h"
#include "node/control/admin.h"
#include "node/stats/ranking.h"

namespace warren::server {

using ConnectionSortKey = std::function<SortKey(const broker::Client&)>;
using ChannelSortKey = std::function<SortKey(const broker::Client&, const broker::ChannelInfo&)>;
using ConsumerSortKey =
    std::function<SortKey(const metadata::QueueDef&, const broker::ConsumerInfo&)>;

ConnectionSortKey connection_sort_key(const AdminCall& call, std::string_view column);
ChannelSortKey channel_sort_key(const AdminCall& call, std::string_view column);
ConsumerSortKey consumer_sort_key(std::string_view column);

}  // namespace warren::server

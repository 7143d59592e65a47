#pragma once
// Broker values as the control methods show them (node/control/control-methods.md §1).

#include "base/field_table.h"
#include "base/json_text.h"
#include "node/broker/broker.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"

#include <boost/json.hpp>

#include <cstddef>
#include <string>
#include <string_view>

namespace warren::server {

/// A field table as an array of [name, type, value].
boost::json::array table_json(const FieldTable& table);
/// An event as one object: its key as `event`, then its data; lists without the types of their items.
boost::json::object event_json(std::string_view key, const FieldTable& data);
boost::json::array strings_json(const std::vector<std::string>& items);
/// An unknown figure is null. The field `counts` marks one that is not exact.
void put_figure(boost::json::object& row, std::string_view key, const broker::Figure& figure);

/// "<node.incarnation.local.0>", the shape of a process id.
std::string pid_text(const Node& node, std::uint64_t local);
std::string connection_pid(const Node& node, const broker::Client& session);
std::string channel_pid(const Node& node, const broker::Client& session, std::uint16_t channel);
/// The pid of a consumer's channel.
std::string consumer_pid(const Node& node, const broker::ConsumerSpec& spec);
std::string queue_pid(const Node& node, metadata::QueueUid uid);

std::string cluster_id_text(const Node& node);

/// Feature flags with their states, as far as `others` and this node tell.
boost::json::array feature_flags(const Node& node, const std::vector<membership::FlagView>& others);

}  // namespace warren::server

#pragma once
// The rows of connections, channels and consumers in listings.

#include <boost/json.hpp>

#include "node/broker/client.h"
#include "node/control/admin.h"

namespace warren::server {

/// A detailed row also has the client's properties and the columns of its protocol.
boost::json::object connection_row(const AdminCall& call, const broker::Client& session,
                                   bool detailed = false);
boost::json::object channel_row(const AdminCall& call, const broker::Client& session,
                                const broker::ChannelInfo& info);
boost::json::object consumer_row(const AdminCall& call, const metadata::QueueDef& def,
                                 const broker::ConsumerInfo& consumer);

}  // namespace warren::server

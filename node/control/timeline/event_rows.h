#pragma once
// The rows in which the tools and the API show the events of the timeline. Pure.

#include <boost/json/object.hpp>
#include <string>

#include "node/runtime/timeline/timeline_event.h"

namespace warren::server {

/// The row of list_events, without its text: `time`, `kind`, `node`, `reporter`, `vhost`, `name`
/// and `details`. An audited change also has `action`, `user`, `address`, `via` and `client`.
boost::json::object timeline_row(const timeline::Event& event);
/// A sentence for people. It names no field that is marked in node/control/views/marked_fields.h.
std::string timeline_sentence(const boost::json::object& row);

/// The released rows of failover_history and list_audit_events, from one of list_events.
boost::json::object as_failover_row(const boost::json::object& row);
boost::json::object as_audit_row(boost::json::object row);

}  // namespace warren::server

#pragma once
// The control methods that give the tools what otherwise only HTTP serves: `request_plan` and
// `node_metrics`. They work without the plugins, and open no port.

#include <boost/json/object.hpp>
#include <memory>
#include <string>

#include "cluster/transport/calls/control_api.h"
#include "node/runtime/node.h"

namespace warren::http {

/// Answers these two methods, and passes all others to server::handle_admin_call.
void handle_control_call(server::Node& node, const std::string& method, boost::json::object args,
                         const std::shared_ptr<transport::CallSink>& sink);

}  // namespace warren::http

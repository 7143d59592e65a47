#pragma once
// The control methods list_contents, read_contents, load_contents and follow_stream in a simulated
// cluster.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "node/standby/link/site_env.h"
#include "tests/simulation/standby/cluster.h"

namespace warren::simulation::sites {

/// `reply` is called later, unless the caller ends.
void call_contents(Cluster& site, App& caller, const std::string& method, standby::Body request,
                   standby::Reply reply);

using MessageVisitor = std::function<void(broker::Position, const broker::MessageView&)>;
/// For checkers: visits the messages of a queue on its leader. Returns false if they cannot be read
/// now.
bool visit_messages(const Cluster& site, const std::string& queue, const MessageVisitor& visit);

using Bodies = std::map<broker::Position, std::string>;
/// For checkers: the messages of a queue on its leader, or nothing if they cannot be read now.
std::optional<Bodies> bodies_of(const Cluster& site, const std::string& queue);

}  // namespace warren::simulation::sites

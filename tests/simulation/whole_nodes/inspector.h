#pragma once
// The interface of a world that looks inside the nodes, and lets their stores fail.

#include <string>

#include "node/app/core/node_core.h"

namespace warren::simulation::whole_nodes {

class App;
struct Machine;

class Inspector {
 public:
  virtual ~Inspector() = default;

  /// Called before a core is made. It may change the options.
  virtual server::Instruments equip(const Machine& machine, broker::BrokerOptions& options) = 0;
  /// The core exists and has not started. ClientConnections::destroy_sessions() reports its end.
  virtual void on_assembled(const Machine& machine, App& app) = 0;
  virtual void after_turn(const Machine& machine) = 0;
  /// Sees each frame of the pipes before the node does, and may change it.
  virtual void on_pipe_frame(std::string& frame) = 0;
  /// Without an inspector, such a failure ends the run.
  virtual void on_store_failed(const Machine& machine, const Error& why) = 0;
};

}  // namespace warren::simulation::whole_nodes

#pragma once
// Work that runs on a node beside its core, as the server's standby link and migration do.

#include <functional>

namespace warren::simulation::whole_nodes {

/// Owner: the app, which makes it when its queues run, and destroys it before its core.
class AppService {
 public:
  virtual ~AppService() = default;

  /// The app opens its ports when `done` is called.
  virtual void start(std::function<void()> done) = 0;
};

}  // namespace warren::simulation::whole_nodes

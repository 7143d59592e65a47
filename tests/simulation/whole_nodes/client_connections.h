#pragma once
// The connections of clients that have hosts of their own, as a node's shell sees them.

#include <cstddef>
#include <string>

namespace warren::simulation::whole_nodes {

struct Machine;

class ClientConnections {
 public:
  virtual ~ClientConnections() = default;

  /// These three do the work of the corresponding functions of server::NodeShell.
  virtual std::size_t count(const Machine& machine) const = 0;
  virtual void send_away(const Machine& machine, const std::string& reason,
                         std::size_t may_stay) = 0;
  virtual void drop(const Machine& machine) = 0;
  /// Destroys the machine's sessions, because its broker is about to be destroyed.
  virtual void destroy_sessions(const Machine& machine) = 0;
};

}  // namespace warren::simulation::whole_nodes

#pragma once
// The part of a protocol that looks after its clients' state in the catalogue while they are not
// connected (cluster/metadata/client_state.h). Owner: the broker's ClientTable.

#include "cluster/metadata/client_state.h"

namespace warren::broker {

class ClientStateKeeper {
 public:
  virtual ~ClientStateKeeper() = default;
  /// Called with each tick of the broker.
  virtual void tick() = 0;
  /// Takes a notice that another node has sent with Pipes::tell_own. It has the form of a command,
  /// and is neither logged nor applied.
  virtual void on_notice(const metadata::ChangeClientState& notice) = 0;
};

}  // namespace warren::broker

#pragma once
// Who keeps the catalogue of a node: the broker, which also carries out what follows from a change.
// The replicated machine applies through this, so that the catalogue is in memory once.

#include <span>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::metadata {

/// Spreads the work of committed commands over several turns of the loop.
class ApplyPacer {
 public:
  virtual ~ApplyPacer() = default;
  /// Works towards applying the next commands together. Returns false if they must wait for a later
  /// turn.
  virtual bool prepare(std::span<const Command> commands, bool ours) = 0;
  /// The rows that the sweep has changed since the last call.
  virtual std::vector<RowChange> take_rows() = 0;
};

/// Owner: the loop's thread.
class CatalogueOwner {
 public:
  virtual ~CatalogueOwner() = default;
  virtual const Catalogue& catalogue() const = 0;
  /// Applies a committed command and carries out its effects. `ours`: this node proposed it.
  virtual Result<Applied> commit(const Command& command, bool ours) = 0;
  /// Becomes another catalogue (a checkpoint or a snapshot), and carries out the difference.
  virtual void replace(Catalogue next) = 0;
  /// Null if the owner completes every command at once.
  virtual ApplyPacer* pacer() { return nullptr; }
};

}  // namespace warren::metadata

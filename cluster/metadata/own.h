#pragma once
// Queues that one member manages without consensus: the queues that end with one of its
// connections, and their bindings from exchanges that do not depend on those bindings to exist.

#include <cstdint>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::metadata {

/// Members may briefly disagree about these queues, so the result of Catalogue::apply never depends
/// on them. Such a queue becomes an ordinary one when a DeclareQueue with its uid and its Binds are
/// written to the log. Owner: the catalogue.
class NodeLocalQueues {
 public:
  explicit NodeLocalQueues(Catalogue& catalogue) : c_(catalogue) {}

  /// Requires: the command has no obstacle (sweep.h).
  /// Errors: as Catalogue::apply; unsupported when all members have to agree.
  Result<Applied> apply(const Command& command, Allowance allowance = {});
  /// Copies the own queues of member `home` from `before`, where their vhosts and exchanges still
  /// exist.
  void keep(const Catalogue& before, std::uint64_t home);
  /// Sets whether the queue is managed by its member alone. If not, later commands about it go
  /// through the log.
  void set(QueueUid uid, bool own);
  /// The commands that create all queues that member `home` manages alone, and their bindings.
  static std::vector<Command> of(const Catalogue& catalogue, std::uint64_t home);
  /// The commands that create one queue and its bindings.
  static std::vector<Command> commands_for(const Catalogue& catalogue, const QueueDef& def);

  struct Slice {
    std::vector<QueueUid> uids{};
    QueueUid last{0};  ///< the next slice begins behind this uid
    bool is_end{false};
  };
  /// Finds up to `most` queues of member `home` whose uids are higher than `behind`. The search is
  /// bounded, so a slice may be empty without being the last.
  static Slice some_of(const Catalogue& catalogue, std::uint64_t home, QueueUid behind,
                       std::size_t most);

 private:
  Catalogue& c_;
};

/// Whether all members must agree on the bindings of the exchange, even on those to node-local
/// queues. An auto-delete exchange ends with its last binding, and a hash ring needs one order.
bool needs_agreed_bindings(const ExchangeDef& source);

}  // namespace warren::metadata

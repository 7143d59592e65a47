#pragma once
// Frees the parts of large deletions in steps, and finds the commands that depend on parts which
// are still there. README.md explains why all members agree although each sweeps at its own pace.

#include <cstdint>
#include <optional>
#include <string>

#include "cluster/metadata/catalogue.h"

namespace warren::metadata {

/// A queue counts as this many parts of an Allowance. Any other object is one part.
inline constexpr std::int64_t kPartsOfQueue = 4;

/// The parts that must be freed before a command can be applied.
struct Obstacle {
  QueueUid queue{0};  ///< 0 if it is not one known queue
};

std::optional<Obstacle> find_obstacle(const Catalogue& catalogue, const Command& command);
/// Whether this is an auto-delete exchange that may lose its last binding in the sweep.
bool may_end_in_sweep(const Catalogue& catalogue, const ExchangeDef& exchange);
/// Whether the command deletes a vhost, an exchange or a queue whose parts are not all freed.
bool has_remains_of(const Catalogue& catalogue, const Command& command);

struct SweepStep {
  Applied applied;
  Author author;
  std::int64_t parts{0};  ///< the work that was done
};

/// Owner: an Applier, which collects the effects and the rows.
class Sweep {
 public:
  /// Frees about `parts` parts of one deletion, or only the queue that `first` names.
  /// Requires: catalogue.is_sweeping().
  static SweepStep step(Catalogue& catalogue, std::int64_t parts, Obstacle first = {});
  /// If the command will remove a member, the following steps take that member out of all queues.
  /// Requires: the command is committed, and is the next logged command to be applied.
  static void anticipate(Catalogue& catalogue, const Command& command, const Author& author);

  explicit Sweep(Applier& applier);
  /// Frees all obstacles of the command at once.
  void clear_way(const Command& command);
  /// These two free what the applier's allowance covers, and leave the rest to step().
  void delete_vhost(const std::string& name);
  void delete_transient_queues(std::uint64_t home);
  /// Takes the member out of all queues that the steps have not reached.
  void finish_member(std::uint64_t member);

 private:
  bool has_room() const;
  void free_some(Obstacle first);
  void free_in(const std::string& vhost);
  bool free_vhost(Vhost& vhost);
  void free_bindings(Vhost& vhost, Remains& remains);
  void free_queue(QueueUid uid);
  void forget_if_empty(const std::string& vhost);
  void walk_for_member();

  Applier& applier_;
  Catalogue& catalogue_;
};

}  // namespace warren::metadata

#pragma once
// Paces the changes of this node's catalogue: it frees the parts of large deletions in the line of
// work, and limits the commands that one turn applies. Pure. Owner: the broker.

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cluster/metadata/owner.h"
#include "cluster/metadata/sweep.h"

namespace warren::broker {

class Broker;

class CatalogueSweeper final : public metadata::ApplyPacer {
 public:
  explicit CatalogueSweeper(Broker& broker) : broker_(broker) {}

  bool prepare(std::span<const metadata::Command> commands, bool ours) override;
  std::vector<metadata::RowChange> take_rows() override { return std::exchange(rows_, {}); }

  /// Frees at once what the command depends on, unless prepare() has done so.
  void before(const metadata::Command& command);
  /// The number of parts that a command may free by itself.
  std::int64_t parts_at_once() const;
  void after(const metadata::Command& command, const metadata::Applied& applied);
  /// Frees everything at once.
  void finish();

 private:
  std::int64_t step(std::int64_t parts, metadata::Obstacle first = {});
  void schedule();
  bool run_slice();
  void hide_deleted_queues();

  Broker& broker_;
  std::vector<metadata::RowChange> rows_;
  std::set<std::string> hiding_;   ///< the vhosts whose routers leave deleted queues out
  std::int64_t applied_parts_{0};  ///< the work outside the line since the last slice
  bool is_scheduled_{false};
};

}  // namespace warren::broker

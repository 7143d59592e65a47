#pragma once
// Looks after the entries that no connection looks after: those of dead nodes, those that this node
// has left behind in an earlier run, and those that are due or have expired. Owner: Sessions.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/protocols/mqtt/state/session_ends.h"
#include "node/protocols/mqtt/state/shared_groups.h"

namespace warren::broker::mqtt_state {

class Sessions;

/// A pass runs in slices between turns. All its changes expect a revision, so two nodes may sweep
/// at the same time.
class Sweeper {
 public:
  Sweeper(Sessions& sessions, SessionEnds& ends, std::function<bool()> leads);
  void tick();

 private:
  using Cursor = std::optional<std::pair<std::uint64_t, std::string>>;
  enum class Stage : std::uint8_t { due, held, offline };
  struct Pass {
    std::vector<std::string> vhosts;  ///< those that are left
    bool leads{false}, own{false}, reads_timers{false};
    Stage stage{Stage::due};
    Cursor cursor{};
    bool checks_deleted_queues{true};
  };

  bool step();
  bool step_deleted_queues();
  bool step_stage(const metadata::ClientState& state);
  bool step_due(const metadata::ClientState& state);
  bool step_held(const metadata::ClientState& state);
  bool step_offline(const metadata::ClientState& state);
  bool is_dead(std::uint64_t member) const;
  bool awaits_clients_of(std::uint64_t member) const;
  void take_over(const Entry& entry, Millis grace_ms);
  /// Returns the callback for a change of the entry; empty if the entry has to wait.
  SessionEnds::Done begin_change(const Entry& entry);

  Sessions& sessions_;
  Broker& broker_;
  SessionEnds& ends_;
  const std::function<bool()> leads_;
  GroupSweeper groups_{broker_};
  std::unique_ptr<Pass> pass_;  ///< null between passes
  std::optional<Millis> leads_since_;
  std::optional<Millis> own_checked_ms_;
  Millis next_round_ms_{0};           ///< the steady time at which the timers are read again
  std::set<std::uint64_t> changing_;  ///< the revisions of entries whose change is under way
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::broker::mqtt_state

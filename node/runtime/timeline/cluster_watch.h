#pragma once
// Turns a node's successive views of its cluster into events. Pure.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/audit.h"
#include "node/runtime/timeline/timeline.h"

namespace warren::timeline {

/// A state of the observing node that has a beginning and an end.
enum class Condition : std::uint8_t { memory_alarm, disc_alarm, hung_disc, no_majority };

struct MemberSight {
  enum class State : std::uint8_t { unknown, answers, disconnected, silent };
  State state{State::unknown};
  Millis absent_ms{0};  ///< the time since the failure detector has noticed its absence
};

struct ClusterSight {
  Millis wall_ms{0}, steady_ms{0};
  std::map<std::string, MemberSight> others;  ///< by name
  std::set<Condition> conditions;
};

/// Every node sees a member leave or return, but one event is enough. The nodes therefore wait for
/// different times, and each records its observation only if the timeline still lacks it. No node
/// is special, so the event is recorded also if several nodes fail together.
class ClusterWatch {
 public:
  using Record = std::function<void(Millis wall_ms, const AuditLine& line)>;

  ClusterWatch(std::string self, const Timeline& timeline, Record record)
      : self_(std::move(self)), timeline_(timeline), record_(std::move(record)) {}

  void observe(const ClusterSight& sight);

 private:
  enum class Change : std::uint8_t { lost, returned, joined, removed };
  struct Member {
    std::optional<bool> answers;
    Millis since_ms{0};  ///< the wall time of the last change of `answers`
  };
  struct Observation {
    Change change;
    std::string member;
    Millis wall_ms;
    Millis previous_ms;  ///< the time of the member's last change before this one
    const char* cause;
    Millis due_ms;  ///< steady time
  };
  struct Lasting {
    Millis wall_ms{0}, steady_ms{0};
    bool is_recorded{false};
  };

  void compare_members(const ClusterSight& sight);
  void compare_conditions(const ClusterSight& sight);
  void record_if_missing(const Observation& seen) const;
  const Event* newest_about(const std::string& member,
                            std::initializer_list<const char*> kinds) const;

  const std::string self_;
  const Timeline& timeline_;
  const Record record_;
  std::optional<std::map<std::string, Member>> members_;  ///< nothing before the first view
  std::vector<Observation> waiting_;
  std::map<Condition, Lasting> conditions_;
};

}  // namespace warren::timeline

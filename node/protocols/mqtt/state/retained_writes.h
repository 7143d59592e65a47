#pragma once
// Stores the retained messages that this node's clients publish. A change names the revision that
// it replaces, so one that a fault has delayed cannot replace a newer message. Pure. Owner:
// Sessions.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "node/protocols/mqtt/state/entries.h"

namespace warren::broker::mqtt_state {

/// Invariant: at most one change of a topic is proposed at a time, so a repetition overtakes no
/// later message. Of the messages that arrive meanwhile, only the last one is stored.
class RetainedWrites {
 public:
  using Done = std::function<void(Result<void>)>;

  explicit RetainedWrites(Broker& broker) : broker_(broker) {}

  /// Requires: the change puts or erases one retained message, which has arrived at `wall_ms`.
  void add(Change change, std::uint64_t wall_ms, Done done);

 private:
  using Id = std::pair<std::string, std::string>;  ///< the virtual host and the key
  struct Write {
    Change change;
    std::uint64_t wall_ms{0};
    Millis steady_ms{0};
    std::uint64_t replaces{0};  ///< a revision that is known to be older; 0 = no message
    bool replaces_expiring{false};
    std::vector<Done> waiting{};
  };
  struct Line {
    Write proposed;
    std::optional<Write> next{};
  };

  bool is_superseded(const Write& write, const Entry* entry) const;
  void propose(const Id& id);
  void on_result(const Id& id, const Result<void>& result);

  Broker& broker_;
  std::map<Id, Line> lines_;
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::broker::mqtt_state

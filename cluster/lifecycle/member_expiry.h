#pragma once
// Removes RAM nodes that have been absent for `warren.forget_ram_nodes_after`. Every member
// measures the absences, so that an election does not restart them. The metadata's leader decides.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "cluster/lifecycle/host.h"

namespace warren::lifecycle {

class MemberExpiry {
 public:
  struct Peer {
    metadata::MemberDef member;
    bool answers{false};
    bool is_connected{false};  ///< to this node, or to another according to its last brief
  };
  struct View {
    bool has_majority{false};
    bool leads{false};
    std::vector<Peer> peers;  ///< all members except this node
  };
  struct Links {
    std::function<Millis()> now;
    std::function<View()> view;
    std::function<void(const std::vector<std::string>&, std::function<void(const Host::Answers&)>)>
        ask_briefs;
    std::function<void(const metadata::MemberDef&)> forget;
  };

  explicit MemberExpiry(Links links);

  /// Call on every tick while the setting is on.
  void tick(Millis limit_ms);
  void app_stopped();

 private:
  void measure(const View& view);
  const Peer* first_expired(const View& view, Millis limit_ms) const;
  void conclude(const Host::Answers& briefs, Millis limit_ms);

  Links links_;
  std::map<std::uint64_t, Millis> absent_ms_;  ///< by member
  Millis measured_at_{0};
  bool was_whole_{false};          ///< at `measured_at_`
  Millis undisturbed_ms_{0};       ///< since the last stall, or the last absence of a disc node
  std::shared_ptr<char> inquiry_;  ///< set while the other members are being asked
};

}  // namespace warren::lifecycle

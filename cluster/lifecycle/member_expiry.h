#pragma once
// Removes members without an operator, one at a time: RAM nodes that have been absent for
// `warren.forget_ram_nodes_after`, and members that have vanished (discovery_watch.h). Every member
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
    bool votes{false};
    bool has_vanished{false};  ///< this node agrees to its removal
  };
  struct View {
    bool has_majority{false};
    bool leads{false};
    std::vector<Peer> peers;  ///< all members except this node
    bool is_changing{false};  ///< the metadata group does not match the list of members yet
  };
  enum class Cause : std::uint8_t { absent_ram_node, vanished };
  struct Links {
    std::function<Millis()> now;
    std::function<View()> view;
    std::function<void(const std::vector<std::string>&, std::function<void(const Host::Answers&)>)>
        ask_briefs;
    /// The last argument must be called when the removal has succeeded or failed.
    std::function<void(const metadata::MemberDef&, Cause, std::function<void()>)> forget;
  };

  explicit MemberExpiry(Links links);

  /// Call on every tick while either removal is on. A limit of 0 lets no RAM node expire.
  void tick(Millis limit_ms);
  void app_stopped();

 private:
  void measure(const View& view);
  const Peer* first_expired(const View& view, Millis limit_ms) const;
  void conclude(const Host::Answers& briefs, Millis limit_ms);
  void remove(const metadata::MemberDef& member, Cause cause);

  Links links_;
  std::map<std::uint64_t, Millis> absent_ms_;  ///< by member
  Millis measured_at_{0};
  Millis retry_at_{0};             ///< no vanished member is removed before this time
  bool was_whole_{false};          ///< at `measured_at_`
  Millis undisturbed_ms_{0};       ///< since the last stall, or the last absence of a disc node
  std::shared_ptr<char> inquiry_;  ///< set while the others are asked, and during a removal
};

}  // namespace warren::lifecycle

#pragma once
// A primary's connection to one of its standbys. The primary announces its members over it, and
// fences itself if the standby has been promoted. Both therefore work when the standby knows no
// current node of the primary. Pure.

#include <memory>
#include <string>

#include "node/standby/link/peer_search.h"

namespace warren::standby {

/// Owner: the site driver of a primary's leader, for one revision of the role.
class StandbyWatch {
 public:
  static constexpr Millis kIntervalMs = 1000;

  StandbyWatch(SiteEnv& env, std::string standby_id);
  StandbyWatch(const StandbyWatch&) = delete;
  StandbyWatch& operator=(const StandbyWatch&) = delete;

  void tick();

 private:
  void connect();
  void announce_members();
  void fence_if_promoted();

  SiteEnv& env_;
  const std::string standby_id_;
  std::unique_ptr<PeerSearch> search_;
  std::unique_ptr<PeerConnection> connection_;
  Millis announce_at_{0};
  bool awaits_answer_{false};
};

}  // namespace warren::standby

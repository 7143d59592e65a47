#pragma once
// A starting node of a primary asks its standbys whether one of them has been promoted, before it
// serves clients. If so, the node fences its own cluster. Pure.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/standby/link/peer_records.h"
#include "node/standby/link/peer_search.h"

namespace warren::standby {

/// Owner: the starting node, which keeps its link port open meanwhile. So a successor can also
/// fence a cluster that cannot reach it.
class RoleInquiry {
 public:
  /// The node serves clients after this time, even if a standby has not answered.
  static constexpr Millis kWaitMs = 5000;

  explicit RoleInquiry(SiteEnv& env);

  /// Returns true while the node must not serve clients. Call every few ten milliseconds.
  bool tick();
  /// The cluster with this id still follows this one.
  void heard_from(const std::string& id);

 private:
  struct Question {
    KnownStandby standby;
    std::unique_ptr<PeerSearch> search;
  };
  struct Successor {
    Hello hello;
    std::vector<std::string> addresses;
  };

  bool is_answered(Question& question);
  bool fence_own_cluster(const Successor& successor);

  SiteEnv& env_;
  Millis ticked_at_, waited_{0};
  Millis log_failure_at_{0};
  std::vector<Question> open_;
  std::optional<Successor> successor_;
  bool committing_{false};
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::standby

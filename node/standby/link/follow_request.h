#pragma once
// `standby follow`: proves the link to a primary, and only then makes this cluster its standby.
// Pure.

#include <memory>
#include <string>
#include <vector>

#include "node/standby/link/peer_connection.h"

namespace warren::standby {

class FollowRequest {
 public:
  struct Options {
    std::vector<std::string> addresses;
    std::string credential{};  ///< "" = the one that the cluster has
    bool discard_data{false};
  };

  /// `done` is called once, perhaps inside this call.
  FollowRequest(SiteEnv& env, Options options, Done done);

  /// Returns false when the object may be destroyed; `done` may come later.
  bool tick();

 private:
  Result<void> begin();
  Result<metadata::SiteDef> decide(const Hello& primary) const;

  SiteEnv& env_;
  Options options_;
  const Done done_;
  std::string key_;
  std::vector<std::unique_ptr<PeerConnection>> probes_;
};

}  // namespace warren::standby

#pragma once
// Finds a node of another cluster that answers. The addresses are tried side by side, because a
// host that has been switched off fails only after a time-out. Pure.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/standby/link/peer_connection.h"

namespace warren::standby {

/// Its destruction closes the connections that it has not returned.
class PeerSearch {
 public:
  struct Options {
    /// An address is tried alone for this time, unless it fails earlier.
    Millis head_start_ms{0};
    Millis redial_ms{250};
    /// Gets each failure from inside tick(). It may be empty.
    std::function<void(const std::string& address, const Error& why)> on_failure{};
  };

  PeerSearch(SiteEnv& env, std::string cluster_id, Options options)
      : env_(env), cluster_id_(std::move(cluster_id)), options_(std::move(options)) {}

  /// Returns a connection on which that cluster has greeted, or null. The addresses are in the
  /// order of preference, and may change between calls.
  std::unique_ptr<PeerConnection> tick(const std::vector<std::string>& addresses);

 private:
  struct Probe {
    std::unique_ptr<PeerConnection> connection;
    Millis dial_at{0};
    Millis head_start_until{0};
  };

  std::unique_ptr<PeerConnection> poll(const std::string& address, Probe& probe);

  SiteEnv& env_;
  const std::string cluster_id_;
  const Options options_;
  std::map<std::string, Probe> probes_;
};

}  // namespace warren::standby

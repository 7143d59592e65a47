#pragma once
// Refuses the nodes and tools whose certificates are revoked. A missing or outdated list refuses
// nobody, because it would cut all nodes off at once. Owner: any thread but the loop.

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "base/net/tls_context.h"
#include "base/result.h"

namespace warren::transport {

class PeerRevocation {
 public:
  /// The object is never freed, because gRPC's threads may use it while the process exits.
  static PeerRevocation& of_process();

  /// Requires: the process verifies its peers' certificates.
  /// Errors: as net::load_revocation_lists(). The usable lists are in force nevertheless.
  Result<> use_lists(std::vector<std::string> paths);
  bool has_lists();
  /// `log` must exist until the next call, and may be null.
  void log_to(Logger* log);

  /// Reads the lists again if they have changed. Lists that cannot be used leave the previous ones
  /// in force. The chain begins with the peer's own certificate.
  bool is_revoked(std::string_view pem_chain);

 private:
  Result<> renew();

  std::mutex lock_;
  Logger* log_{nullptr};
  net::TlsOptions options_;
  std::string times_;  // of the files at the last reading
  std::shared_ptr<net::TlsContext> context_;
  /// Each call of a peer is checked, so the verdicts on its chain are kept until the lists change.
  std::map<std::string, bool, std::less<>> verdicts_;
};

}  // namespace warren::transport

#pragma once
// The open connections that requests may reuse, and the time until which they may do so.

#include <curl/curl.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/net/name_watch.h"
#include "node/outbound/http.h"

namespace warren::outbound {

/// Its connections close when the last request has let go of it.
class ConnectionPool {
 public:
  /// libcurl does not reuse a connection that was idle for so long, but leaves it open.
  static constexpr Millis kIdleMs = 120'000;
  /// The life of a pool that is in doubt. It bounds the handshakes that a failing service causes.
  static constexpr Millis kShortLifeMs = 2'000;

  ConnectionPool(config::ClientTls tls, Millis now);

  /// Returns null if libcurl has no memory.
  CURLSH* handle() const { return share_.get(); }
  const config::ClientTls& tls() const { return tls_; }
  void note_use(const HttpRequest& request, Millis now);
  /// A pool also ends when the name of one of its hosts gets other addresses.
  bool has_ended(Millis now);
  /// A request has failed or is late, so the service may be elsewhere by now.
  void doubt();
  void end() { is_ended_ = true; }

 private:
  const config::ClientTls tls_;
  const std::unique_ptr<CURLSH, decltype(&curl_share_cleanup)> share_;
  const Millis opened_ms_;
  Millis used_ms_;
  bool is_doubted_{false}, is_ended_{false};
  std::map<std::string, net::NameWatch> hosts_;
};

/// Has one pool for each set of TLS options. libcurl does not know the authorities that have
/// verified a connection, and would give it to a request that trusts others. Owner: one thread.
class ConnectionPools {
 public:
  std::shared_ptr<ConnectionPool> pool_for(const HttpRequest& request, Millis now);
  /// Returns whether a pool has ended.
  bool drop_ended(Millis now);
  bool empty() const { return pools_.empty(); }

 private:
  std::vector<std::shared_ptr<ConnectionPool>> pools_;
};

}  // namespace warren::outbound

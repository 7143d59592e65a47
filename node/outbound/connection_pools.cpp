#include "node/outbound/connection_pools.h"

#include <algorithm>
#include <utility>

#include "base/uri.h"

namespace warren::outbound {

ConnectionPool::ConnectionPool(config::ClientTls tls, Millis now)
    : tls_(std::move(tls)),
      share_(curl_share_init(), curl_share_cleanup),
      opened_ms_(now),
      used_ms_(now) {
  curl_share_setopt(share_.get(), CURLSHOPT_SHARE, CURL_LOCK_DATA_CONNECT);
}

void ConnectionPool::note_use(const HttpRequest& request, Millis now) {
  used_ms_ = now;
  const auto parts = split_uri(request.proxy.empty() ? request.url : request.proxy);
  if (!parts) return;
  const std::string host(parts->host);
  hosts_.try_emplace(host, host);
}

void ConnectionPool::doubt() { is_doubted_ = true; }

bool ConnectionPool::has_ended(Millis now) {
  return is_ended_ || now >= used_ms_ + kIdleMs ||
         (is_doubted_ && now >= opened_ms_ + kShortLifeMs) ||
         std::ranges::any_of(hosts_, [](auto& host) { return host.second.has_moved(); });
}

std::shared_ptr<ConnectionPool> ConnectionPools::pool_for(const HttpRequest& request, Millis now) {
  auto pool = std::ranges::find(pools_, request.tls, &ConnectionPool::tls);
  if (pool == pools_.end())
    pool = pools_.insert(pool, std::make_shared<ConnectionPool>(request.tls, now));
  (*pool)->note_use(request, now);
  return *pool;
}

bool ConnectionPools::drop_ended(Millis now) {
  return std::erase_if(pools_, [now](const auto& pool) { return pool->has_ended(now); }) != 0;
}

}  // namespace warren::outbound

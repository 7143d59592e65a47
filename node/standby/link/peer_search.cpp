#include "node/standby/link/peer_search.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::standby {

std::unique_ptr<PeerConnection> PeerSearch::tick(const std::vector<std::string>& addresses) {
  std::erase_if(probes_,
                [&](const auto& probe) { return std::ranges::count(addresses, probe.first) == 0; });
  const Millis now = env_.steady_ms();
  for (const std::string& address : addresses) {
    const auto [entry, is_new] = probes_.try_emplace(address);
    Probe& probe = entry->second;
    if (is_new) probe.head_start_until = now + options_.head_start_ms;
    if (auto found = poll(address, probe)) return found;
    if (probe.connection && now < probe.head_start_until) break;
  }
  return nullptr;
}

std::unique_ptr<PeerConnection> PeerSearch::poll(const std::string& address, Probe& probe) {
  if (!probe.connection) {
    if (env_.steady_ms() >= probe.dial_at)
      probe.connection =
          std::make_unique<PeerConnection>(env_, address, env_.catalogue().cluster().site.key);
    return nullptr;
  }
  probe.dial_at = env_.steady_ms() + options_.redial_ms;
  if (const Hello* other = probe.connection->hello()) {
    if (other->id == cluster_id_) return std::move(probe.connection);
    probe.connection->fail(make_error(
        Errc::conflict, fmt::format("this is a node of another cluster, '{}'", other->name)));
  }
  if (const Error* why = probe.connection->failure()) {
    if (options_.on_failure) options_.on_failure(address, *why);
    probe.connection.reset();
  }
  return nullptr;
}

}  // namespace warren::standby

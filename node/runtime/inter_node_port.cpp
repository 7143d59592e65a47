#include "node/runtime/inter_node_port.h"

#include <unistd.h>

#include <utility>

#include "base/net/address_book.h"
#include "cluster/transport/auth/cookie_rotation.h"

namespace warren::server {

Result<transport::ControlServerOptions> load_port_options(const config::NodeEnv& env,
                                                          const config::Settings& settings,
                                                          Logger& log) {
  transport::CookieSearch search;
  if (settings.cookie) search.environment = *settings.cookie;
  search.files = {settings.cookie_file};
  search.create = true;
  const auto cookie = transport::find_cookie(search);
  if (!cookie) return cookie.error();
  if (!cookie->warning.empty()) log.warning(LogArea::general, "{}", cookie->warning);
  auto accepted = transport::cookies_at_start(*cookie, env.previous_cookie);
  if (!accepted) return accepted.error();

  transport::ControlServerOptions options;
  options.cookies = std::move(*accepted);
  if (!settings.cluster.dist_address.empty()) options.address = settings.cluster.dist_address;
  options.port = settings.cluster.dist_port;
  options.limits.clock_skew_ms = settings.cluster.clock_skew_max_ms;
  options.connect_timeout_ms = settings.cluster.connect_timeout_ms;
  options.addresses = net::AddressBook::of_process();
  options.addresses->keep_in({settings.data_dir + "/addresses", settings.node_name});
  return options;
}

transport::NodeEntry registry_entry(const config::Settings& settings, std::uint16_t port,
                                    const transport::Cookie& cookie) {
  transport::NodeEntry entry;
  entry.name = settings.node_name;
  entry.port = port;
  entry.address = settings.cluster.dist_address;
  if (!settings.listeners.empty()) entry.amqp_port = settings.listeners.front().port;
  entry.pid = ::getpid();
  entry.cookie_file = cookie.file;
  return entry;
}

std::vector<std::string> other_member_names(const membership::LocalState& state) {
  std::vector<std::string> names;
  for (const auto& member : state.members)
    if (member.node_id != state.node_id) names.push_back(member.name);
  return names;
}

}  // namespace warren::server

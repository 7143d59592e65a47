#include "node/bridges/federation_rows.h"

#include <fmt/format.h>

#include <boost/json/value.hpp>

#include "node/broker/routing/stable_hash.h"

namespace warren::server {

const char* federation_state_name(FederationState state) {
  switch (state) {
    case FederationState::starting: return "starting";
    case FederationState::running: return "running";
    case FederationState::error: break;
  }
  return "error";
}

std::string federation_link_id(const FederatedName& object, const std::string& key) {
  std::uint64_t hash = object.is_queue ? 1 : 0;
  for (const std::string* part : {&object.vhost, &object.name, &key})
    hash = broker::routing::stable_hash(*part, hash);
  return fmt::format("{:016x}", hash);
}

const std::string& upstream_object_name(const FederatedName& object,
                                        const federation::Upstream& upstream) {
  const auto& name = object.is_queue ? upstream.queue : upstream.exchange;
  return name ? *name : object.name;
}

boost::json::object federation_link_row(const FederatedName& object, const std::string& key,
                                        const SelectedUpstream& upstream, FederationState state,
                                        std::string_view error) {
  const auto& settings = upstream.settings();
  boost::json::object row;
  row["vhost"] = object.vhost;
  row["type"] = object.type();
  row[object.type()] = object.name;
  row[object.is_queue ? "upstream_queue" : "upstream_exchange"] =
      settings ? upstream_object_name(object, *settings) : object.name;
  row["upstream"] = upstream.name();
  row["id"] = federation_link_id(object, key);
  row["status"] = federation_state_name(state);
  if (state == FederationState::error) row["error"] = error;
  row["uri"] = settings ? settings->uris.front().shown : std::string();
  if (settings && object.is_queue) row["consumer_tag"] = settings->consumer_tag;
  return row;
}

}  // namespace warren::server

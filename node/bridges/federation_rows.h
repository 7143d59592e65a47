#pragma once
// The identity of a federation link, and its row in federation_status.

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "node/bridges/federation_plan.h"
#include "node/federation/link.h"

namespace warren::server {

using FederationState = federation::LinkStatus::State;

const char* federation_state_name(FederationState state);

/// The id is the same on every node and after a restart. `key` is the upstream's key in its
/// UpstreamSelection.
std::string federation_link_id(const FederatedName& object, const std::string& key);

/// The name of the exchange or queue on the upstream broker.
const std::string& upstream_object_name(const FederatedName& object,
                                        const federation::Upstream& upstream);

/// The fields that every link has, whether it runs or not, except `node`.
boost::json::object federation_link_row(const FederatedName& object, const std::string& key,
                                        const SelectedUpstream& upstream, FederationState state,
                                        std::string_view error);

}  // namespace warren::server

#pragma once
// The claim `authorization_details` of a token as scopes. Pure.
// Source: RFC 9396, and RabbitMQ's manual for the form of locations.

#include <boost/json/object.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace warren::access {

/// Returns the scopes, without a prefix, that the details of this type grant on this resource
/// server. An empty type selects no details.
std::vector<std::string> scopes_of_details(const boost::json::object& claims, std::string_view type,
                                           std::string_view resource_server_id);

}  // namespace warren::access

#pragma once
// Checks a request that would change something against the description of its route in
// routes.yaml, before its handler runs. Pure.

#include <boost/json/object.hpp>

#include "base/result.h"
#include "node/http/protocol/message.h"
#include "node/http/server/routes.h"

namespace warren::http {

/// Whether the route's body may be a form. Its handler then parses the body itself.
bool takes_form(const Route& route);

/// Refuses a flag that cannot be read, a safeguard such as `dry_run` that the route would not obey
/// in that spelling and place, and every unknown name if the route is strict.
/// `body` is null if the body is not a JSON object, or if the route takes a form.
/// Errors: invalid_argument, with a text for the client.
Result<void> check_request(const Route& route, const Request& request,
                           const boost::json::object* body);

}  // namespace warren::http

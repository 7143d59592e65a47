#pragma once
// Federation links, as rabbitmq_federation_management shows them.

#include <boost/json/value.hpp>

#include "node/http/server/routes.h"

namespace warren::http {

void list_federation_links(const CallRef& call);
void list_failed_federation_links(const CallRef& call);
void get_federation_link(const CallRef& call);
void restart_federation_link(const CallRef& call);

/// An upstream whose URI has no host takes messages from a virtual host of this cluster, so the
/// user who defines it must be allowed to read them. Returns false after answering with 400.
bool may_set_upstream(const CallRef& call, const boost::json::value& value);

}  // namespace warren::http

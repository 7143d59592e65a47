#pragma once
// The status and the words of a refusal. Ansible, Terraform and the client libraries compare some
// of RabbitMQ's texts letter by letter, so those are part of the interface. Pure.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "node/http/protocol/message.h"
#include "node/http/server/routes.h"

namespace warren::http {

struct ApiRefusal {
  int status;
  std::string_view error;
  std::string reason;
};

/// The answer to a request whose work ended with this error.
ApiRefusal refusal_for(const Request& request, const Error& error);

/// The answer to a request whose path names a virtual host that does not exist.
ApiRefusal refusal_for_missing_vhost(const Request& request);

/// The reason for a user whose tags do not include the one that a route needs.
std::string_view missing_tag_reason(const std::vector<std::string>& tags, Tag wanted);

}  // namespace warren::http

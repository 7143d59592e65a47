#pragma once
// Protection against cross-site requests, to which a browser adds the user's credentials. Pure.

#include <string>
#include <vector>

#include "node/http/protocol/message.h"

namespace warren::http {

/// Why a request must not be carried out; status 0 = it may.
struct Refusal {
  int status{0};
  std::string reason;
};

/// Checks whether the requesting page may make a change. It must belong to this server or to a
/// configured origin, and must send JSON. A request without page headers, such as a tool's, may
/// have any content type. Source: Fetch standard, 3.2 (Origin); Fetch Metadata, 2.3
/// (Sec-Fetch-Site).
Refusal refuse_page(const Request& request, const std::vector<std::string>& allowed_origins);

/// The CORS headers for an answer to another site's page. A site that is allowed only through `*`
/// must supply its own credentials; those that the browser stores for this server are not allowed.
std::vector<std::pair<std::string, std::string>> cors_headers(
    const Request& request, const std::vector<std::string>& allowed_origins,
    std::int64_t max_age_s);

}  // namespace warren::http

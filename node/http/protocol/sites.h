#pragma once
// Pages of other sites in a browser: it sends the user's credentials along with what they ask.
// Pure.

#include <string>
#include <vector>

#include "node/http/protocol/message.h"

namespace warren::http {

/// Why a request must not be carried out; status 0 = it may.
struct Refusal {
  int status{0};
  std::string reason;
};

/// Whether the page that asks may change something here: it must be of this server, or of an origin
/// that the configuration names, and send JSON. What says nothing of a page (tools) may send any
/// type. Source: Fetch standard, 3.2 (Origin); Fetch Metadata, 2.3 (Sec-Fetch-Site).
Refusal refuse_page(const Request& request, const std::vector<std::string>& allowed_origins);

/// Headers of an answer to a page of another site (CORS). A site that only `*` allows brings
/// credentials of its own: those that the browser keeps for this server stay out.
std::vector<std::pair<std::string, std::string>> cors_headers(
    const Request& request, const std::vector<std::string>& allowed_origins,
    std::int64_t max_age_s);

}  // namespace warren::http

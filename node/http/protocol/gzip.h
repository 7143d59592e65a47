#pragma once
// Decides whether a client accepts an answer that is compressed with gzip.

#include <string_view>

namespace warren::http {

/// Whether an Accept-Encoding header takes gzip. Source: RFC 9110, 12.5.3.
bool takes_gzip(std::string_view accepted);

}  // namespace warren::http

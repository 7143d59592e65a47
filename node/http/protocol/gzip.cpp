#include "node/http/protocol/gzip.h"

namespace warren::http {

bool takes_gzip(std::string_view accepted) {
  while (!accepted.empty()) {
    const auto end = accepted.find(',');
    std::string_view one = accepted.substr(0, end);
    accepted = end == std::string_view::npos ? std::string_view{} : accepted.substr(end + 1);
    while (one.starts_with(' ')) one.remove_prefix(1);
    if (!one.starts_with("gzip")) continue;
    const auto weight = one.find("q=");
    return weight == std::string_view::npos ||
           one.substr(weight + 2).find_first_not_of("0. ") != std::string_view::npos;
  }
  return false;
}

}  // namespace warren::http

#include "node/outbound/http.h"

#include "base/uri.h"

namespace warren::outbound {

std::string form_encoded(const FormFields& fields) {
  std::string out;
  for (const auto& [name, value] : fields) {
    if (!out.empty()) out += '&';
    out += percent_encode(name, is_unreserved, Plus::space);
    out += '=';
    out += percent_encode(value, is_unreserved, Plus::space);
  }
  return out;
}

std::string shown_url(std::string_view url) {
  std::string shown(url.substr(0, url.find('?')));
  const std::size_t scheme = shown.find("://");
  const std::size_t host = scheme == std::string::npos ? 0 : scheme + 3;
  const std::size_t user_end = shown.rfind('@', shown.find('/', host));
  if (user_end != std::string::npos && user_end >= host) shown.erase(host, user_end + 1 - host);
  return shown;
}

}  // namespace warren::outbound

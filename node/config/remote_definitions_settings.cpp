#include "node/config/remote_definitions_settings.h"

#include <utility>

#include "node/config/config.h"

namespace warren::config {

Result<RemoteDefinitionsSettings> make_remote_definitions_settings(const Config& config) {
  const bool from_server =
      config.get_string("definitions.import_backend").find("http") != std::string::npos;
  std::string url = config.get_string("definitions.https.url");
  auto tls = client_tls_of(config, "definitions.tls.");
  if (url.empty() && !from_server) return RemoteDefinitionsSettings{};
  if (!from_server)
    return make_error(Errc::invalid_argument,
                      "an address needs definitions.import_backend = https");
  if (!url.starts_with("https://") && !url.starts_with("http://"))
    return make_error(Errc::invalid_argument,
                      "the backend https needs an address such as "
                      "definitions.https.url = https://config.example/definitions.json");
  if (!tls) return tls.error();
  return RemoteDefinitionsSettings{std::move(url), std::move(*tls)};
}

}  // namespace warren::config

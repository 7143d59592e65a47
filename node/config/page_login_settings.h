#pragma once
// The management.oauth_* settings, joined with the resource servers of auth_oauth2.*. Values, read
// at the start only.

#include <map>
#include <string>
#include <vector>

#include "node/config/oauth_settings.h"

namespace warren::config {

/// A resource server that the login page offers, with all inherited settings filled in.
struct PageResourceServer {
  std::string id, label;
  bool idp_initiated{false};  ///< a portal brings the token, and the page asks for none
  std::string provider_url, metadata_url;  ///< as browsers reach them
  std::string client_id, client_secret, scopes;
  std::map<std::string, std::string> authorization_params, token_params;
  OAuthProviderSettings provider;  ///< as this node reaches it
};

struct PageLoginSettings {
  std::vector<PageResourceServer> servers;  ///< empty: the page only takes passwords
  bool passwords_refused{false};
  std::vector<std::string> warnings;  ///< why a login that was asked for is not offered
};

PageLoginSettings make_page_login_settings(const Config& config);

}  // namespace warren::config

// Options: logging in to the management page through an identity provider.

#include "node/config/options/options.h"

namespace warren::config {

const std::vector<OptionSpec>& page_login_options() {
  using enum OptionType;
  constexpr const char* kLogonTypes = "sp_initiated|idp_initiated";
  constexpr const char* kForOne = "The same setting for this resource server alone.";
  static const std::vector<OptionSpec> table{
      {.key = "management.oauth_enabled",
       .type = boolean,
       .default_text = "false",
       .doc = "The web page offers a login through the issuer of the backend `oauth2`."},
      {.key = "management.oauth_enable",
       .state = OptionState::accepted,
       .doc = "Use `management.oauth_enabled`."},
      {.key = "management.oauth_disable_basic_auth",
       .type = boolean,
       .default_text = "true",
       .doc = "A page that offers the login through an issuer takes no passwords. The API still "
              "takes them; see `management.disable_basic_auth`."},
      {.key = "management.oauth_client_id",
       .doc = "The name under which the page is registered at the issuer.",
       .example = "management.oauth_client_id = rabbitmq-page"},
      {.key = "management.oauth_client_secret",
       .secret = true,
       .doc = "The client's secret, if the issuer demands one. Browsers do not receive it."},
      {.key = "management.oauth_scopes",
       .default_text = "openid profile",
       .doc = "The scopes that the page asks for, with spaces between them."},
      {.key = "management.oauth_provider_url",
       .doc = "The issuer's address for browsers. Unset: `auth_oauth2.issuer`."},
      {.key = "management.oauth_metadata_url",
       .doc = "The address of the issuer's discovery document for browsers."},
      {.key = "management.oauth_initiated_logon_type",
       .type = choice,
       .default_text = "sp_initiated",
       .choices = kLogonTypes,
       .doc = "With `idp_initiated`, the page asks for no token, and a portal posts one to "
              "`/login`."},
      {.key = "management.oauth_response_type",
       .state = OptionState::accepted,
       .doc = "The page always uses the authorization code flow."},
      {.key = "management.oauth_authorization_endpoint_params.$name",
       .doc = "A further parameter of the authorization request.",
       .example = "management.oauth_authorization_endpoint_params.audience = rabbitmq"},
      {.key = "management.oauth_token_endpoint_params.$name",
       .doc = "A further parameter of token requests."},
      {.key = "management.oauth_resource_servers.$name.id",
       .doc = "The resource server to which the settings with this name apply. Unset: the name.",
       .example = "management.oauth_resource_servers.1.id = rabbit_prod"},
      {.key = "management.oauth_resource_servers.$name.label",
       .doc = "The name of the resource server on the login page."},
      {.key = "management.oauth_resource_servers.$name.disabled",
       .type = boolean,
       .doc = "The login page does not offer this resource server."},
      {.key = "management.oauth_resource_servers.$name.oauth_client_id", .doc = kForOne},
      {.key = "management.oauth_resource_servers.$name.oauth_client_secret",
       .secret = true,
       .doc = kForOne},
      {.key = "management.oauth_resource_servers.$name.oauth_scopes", .doc = kForOne},
      {.key = "management.oauth_resource_servers.$name.client_id",
       .doc = "The older name of `oauth_client_id`."},
      {.key = "management.oauth_resource_servers.$name.scopes",
       .doc = "The older name of `oauth_scopes`."},
      {.key = "management.oauth_resource_servers.$name.oauth_provider_url", .doc = kForOne},
      {.key = "management.oauth_resource_servers.$name.oauth_metadata_url", .doc = kForOne},
      {.key = "management.oauth_resource_servers.$name.oauth_initiated_logon_type",
       .type = choice,
       .choices = kLogonTypes,
       .doc = kForOne},
      {.key = "management.oauth_resource_servers.$name.oauth_response_type",
       .state = OptionState::accepted,
       .doc = "The page always uses the authorization code flow."},
      {.key = "management.oauth_resource_servers.$name.oauth_authorization_endpoint_params.$name",
       .doc = kForOne},
      {.key = "management.oauth_resource_servers.$name.oauth_token_endpoint_params.$name",
       .doc = kForOne},
  };
  return table;
}

}  // namespace warren::config

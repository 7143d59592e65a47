#include "node/http/sso/page_login.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cctype>
#include <map>
#include <utility>
#include <vector>

#include "base/json_text.h"
#include "base/uri.h"
#include "node/http/protocol/session.h"
#include "node/http/protocol/sites.h"
#include "node/http/server/call.h"
#include "node/http/server/login.h"
#include "node/http/server/page.h"
#include "node/http/sso/token_relay.h"
#include "node/outbound/curl_client.h"

namespace warren::http {

namespace {

/// The target is relative, because a proxy may serve the page under another path.
Response redirect_with_query(std::string target, const Request& request) {
  char separator = '?';
  for (const auto& [name, value] : request.pairs)
    if (name != "access_token")
      target += std::exchange(separator, '&') + quote_plus(name) + "=" + quote_plus(value);
  Response response;
  response.status = 302;
  response.headers.emplace_back("location", std::move(target));
  return response;
}

bool is_word_of(std::string_view text, std::string_view punctuation) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [punctuation](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           punctuation.find(c) != std::string_view::npos;
  });
}

/// The sources of the content security policy that let the page reach its issuers.
std::string issuer_sources(const config::PageLoginSettings& settings) {
  std::string out;
  const auto add = [&out](const std::string& source) {
    if ((out + " ").find(" " + source + " ") == std::string::npos) out += " " + source;
  };
  for (const auto& server : settings.servers) {
    if (server.idp_initiated) continue;
    add("https:");
    for (const std::string* url :
         {&server.provider_url, &server.metadata_url, &server.provider.token_endpoint})
      if (const auto parts = split_uri(*url);
          parts && parts->scheme == "http" && is_word_of(parts->host, ".-_"))
        add("http://" + std::string(parts->host) + ":*");
  }
  return out;
}

boost::json::object resource_server_json(const config::PageResourceServer& server) {
  boost::json::object out{
      {"id", server.id},
      {"label", server.label},
      {"oauth_provider_url", server.provider_url},
      {"oauth_initiated_logon_type", server.idp_initiated ? "idp_initiated" : "sp_initiated"}};
  if (!server.provider.end_session_endpoint.empty())
    out["end_session_endpoint"] = server.provider.end_session_endpoint;
  if (server.idp_initiated) return out;
  out["oauth_metadata_url"] = server.metadata_url;
  if (!server.provider.authorization_endpoint.empty())
    out["authorization_endpoint"] = server.provider.authorization_endpoint;
  if (!server.provider.token_endpoint.empty() && server.client_secret.empty())
    out["token_endpoint"] = server.provider.token_endpoint;
  out["oauth_client_id"] = server.client_id;
  out["oauth_scopes"] = server.scopes;
  out["oauth_authorization_endpoint_params"] = boost::json::value_from(server.authorization_params);
  out["token_relay"] = !server.client_secret.empty();
  if (server.client_secret.empty())
    out["oauth_token_endpoint_params"] = boost::json::value_from(server.token_params);
  return out;
}

}  // namespace

PageLogin::PageLogin(server::Node& node)
    : node_(node),
      settings_(config::make_page_login_settings(node.config())),
      passwords_refused_(settings_.passwords_refused ||
                         node.config().get_bool("management.disable_basic_auth")) {}

PageLogin::~PageLogin() = default;

void PageLogin::close() { relay_ = nullptr; }

bool PageLogin::serve(const Request& request, const Answer& answer) {
  if (settings_.servers.empty()) return false;
  std::vector<std::string> segments = request.path;
  const bool prefixed = strip_prefix(segments, node_.settings().http.path_prefix);
  std::string route = request.method + " ";
  for (const std::string& segment : segments) route += "/" + quote_plus(segment);
  if (segments.empty() && (!prefixed || request.ends_in_slash)) route += "/";
  // Relative addresses in the answers would be wrong behind a slash.
  if (!segments.empty() && segments.front() != "api" && request.ends_in_slash) return false;

  if (route == "GET /") {
    answer(front_page(request.gzip));
  } else if (route == "GET /api/auth") {
    Response response;
    response.body = settings_json();
    answer(std::move(response));
  } else if (route == "GET /js/oidc-oauth/login-callback.html" ||
             route == "GET /js/oidc-oauth/logout-callback.html") {
    answer(redirect_with_query("../../", request));
  } else if (route == "POST /js/oidc-oauth/token") {
    relay_token(request, answer);
  } else if (route == "GET /login") {
    answer(redirect_with_query("./", request));
  } else if (route == "POST /login") {
    accept_token(request, answer);
  } else if (route == "POST /api/login" && settings_.passwords_refused) {
    answer(error_response(401, "not_authorised",
                          "The page takes no passwords (management.oauth_disable_basic_auth)"));
  } else {
    return false;
  }
  return true;
}

std::string PageLogin::settings_json() const {
  boost::json::object servers;
  for (const auto& server : settings_.servers) {
    boost::json::object one = resource_server_json(server);
    one["index"] = servers.size();
    servers[server.id] = std::move(one);
  }
  boost::json::object all{{"enable_uaa", false},
                          {"uaa_client_id", ""},
                          {"uaa_location", ""},
                          {"oauth_enabled", true},
                          {"oauth_disable_basic_auth", passwords_refused_},
                          {"oauth_resource_servers", std::move(servers)},
                          {"login_session_timeout", node_.settings().http.session_timeout_min}};
  for (const char* name : {"oauth_client_id", "oauth_scopes"})
    if (const std::string text = node_.config().get_string(std::string("management.") + name);
        !text.empty())
      all[name] = text;
  std::string out;
  append_json(out, all);
  return out;
}

Response PageLogin::front_page(bool gzip) const {
  Request request;
  request.method = "GET";
  request.gzip = gzip;
  Response response = page_response(request, issuer_sources(settings_)).value_or(Response{});
  // The address holds an authorization code for a moment.
  response.headers.emplace_back("referrer-policy", "strict-origin");
  return response;
}

/// A portal on another site posts the token in a form. The answer is the page with the token in
/// it, so that the token appears in no address.
void PageLogin::accept_token(const Request& request, const Answer& answer) {
  // Any site can post a form, and could thereby log a visitor in under a name of its own choice.
  if (std::ranges::none_of(settings_.servers, &config::PageResourceServer::idp_initiated))
    return answer(error_response(403, "forbidden",
                                 "a posted token needs management.oauth_initiated_logon_type = "
                                 "idp_initiated"));
  if (node_.app() == nullptr)
    return answer(error_response(503, "unavailable", "the broker on this node is stopped"));
  const std::string token = form_field(request.body, "access_token").value_or("");
  if (!is_word_of(token, "._-="))
    return answer(error_response(400, "bad_request", "the form has no token in access_token"));
  Response page = front_page(false);
  page.headers.emplace_back("cache-control", "no-store");
  page.body.insert(std::min(page.body.find("</head>"), page.body.size()),
                   R"(<meta name="access-token" content=")" + token + "\">");
  check_login(node_.app()->broker(), node_.app()->life(), request, access::SaslClaim{"", token},
              [&node = node_, page = std::move(page), answer](const Result<access::Identity>& who) {
                if (!who)
                  node.log().warning(LogArea::general, "HTTP access denied: {}", who.error().text);
                if (!who) return answer(refused_login(who.error()));
                answer(who->credential != nullptr ? page : wrong_login());
              });
}

void PageLogin::relay_token(const Request& request, const Answer& answer) {
  Request without_form = request;  // the check wants JSON, which a token endpoint does not take
  without_form.body.clear();
  if (const Refusal refusal = refuse_page(without_form, {}); refusal.status != 0)
    return answer(error_response(403, "forbidden", "only the node's own page may ask for tokens"));
  const std::string id = request.parameter("resource_server");
  const auto server = std::ranges::find(settings_.servers, id, &config::PageResourceServer::id);
  if (server == settings_.servers.end() || server->client_secret.empty() || server->idp_initiated)
    return answer(error_response(404, "Object Not Found", "Not Found"));
  if (relay_ == nullptr)
    relay_ = std::make_unique<TokenRelay>(
        outbound::make_curl_client(node_.loop().turns().post),
        [&node = node_](const std::string& cause) {
          node.log().warning(LogArea::general, "A login to the web page got no token: {}", cause);
        });
  relay_->relay(*server, request.body, answer);
}

}  // namespace warren::http

#include "node/http/sso/token_relay.h"

#include <boost/json.hpp>
#include <utility>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/http/protocol/session.h"

namespace warren::http {

namespace {

constexpr std::size_t kRelayedMax = 32;
constexpr std::size_t kIssuerAnswerMax = std::size_t{128} * 1024;
constexpr Millis kIssuerTimeoutMs = 10'000;

Response token_error(int status, std::string_view error, std::string_view description) {
  Response response;
  response.status = status;
  append_json(response.body,
              boost::json::object{{"error", error}, {"error_description", description}});
  return response;
}

outbound::HttpRequest issuer_request(const config::PageResourceServer& server, std::string url) {
  outbound::HttpRequest request;
  request.url = std::move(url);
  request.headers = {"Accept: application/json"};
  request.timeout_ms = kIssuerTimeoutMs;
  request.response_max = kIssuerAnswerMax;
  request.proxy = server.provider.proxy;
  request.tls = server.provider.tls;
  return request;
}

/// A text member of a JSON object. Empty if the body is no object or has no such member.
std::string issuer_text(std::string_view body, std::string_view name) {
  boost::system::error_code ec;
  return text_in(boost::json::parse(body, ec), name);
}

/// Only the fields of the two grants are taken from the browser.
std::string form_for_issuer(const config::PageResourceServer& server, std::string_view form) {
  auto fields = server.token_params;
  for (const char* name :
       {"grant_type", "code", "code_verifier", "redirect_uri", "refresh_token", "scope"})
    if (auto value = form_field(form, name)) fields[name] = std::move(*value);
  fields["client_id"] = server.client_id;
  fields["client_secret"] = server.client_secret;
  return outbound::form_encoded(outbound::FormFields(fields.begin(), fields.end()));
}

}  // namespace

void TokenRelay::relay(const config::PageResourceServer& server, std::string_view form,
                       Answer answer) {
  const auto grant = form_field(form, "grant_type");
  if (grant != "authorization_code" && grant != "refresh_token")
    return answer(token_error(400, "unsupported_grant_type",
                              "the grants are authorization_code and refresh_token"));
  if (waiting_ >= kRelayedMax) return fail("too many token requests are waiting", answer);
  ++waiting_;
  const Answer done = [this, answer = std::move(answer)](Response response) {
    --waiting_;
    answer(std::move(response));
  };
  const config::OAuthProviderSettings& provider = server.provider;
  std::string fields = form_for_issuer(server, form);
  if (!provider.token_endpoint.empty())
    return post(server, provider.token_endpoint, std::move(fields), done);
  const std::string& url =
      provider.discovery_url.empty() ? server.metadata_url : provider.discovery_url;
  client_->send(issuer_request(server, url), [this, &server, &url, fields = std::move(fields),
                                              done](const Result<outbound::HttpResponse>& found) {
    if (!found) return fail(found.error().text, done);
    std::string endpoint = issuer_text(found->body, "token_endpoint");
    if (!endpoint.starts_with("https://") &&
        !(endpoint.starts_with("http://") && url.starts_with("http://")))
      return fail("the discovery document names no token endpoint with HTTPS", done);
    post(server, std::move(endpoint), fields, done);
  });
}

void TokenRelay::post(const config::PageResourceServer& server, std::string url, std::string form,
                      const Answer& answer) {
  outbound::HttpRequest request = issuer_request(server, std::move(url));
  request.method = outbound::HttpRequest::Method::post;
  request.headers.emplace_back("Content-Type: application/x-www-form-urlencoded");
  request.body = std::move(form);
  client_->send(std::move(request), [this, &server, answer](Result<outbound::HttpResponse> got) {
    if (!got) return fail(got.error().text, answer);
    if (const std::string error = issuer_text(got->body, "error"); !error.empty()) {
      std::string description = issuer_text(got->body, "error_description");
      if (description.find(server.client_secret) != std::string::npos) description.clear();
      return answer(token_error(400, error, description));
    }
    if (got->status != 200 || issuer_text(got->body, "access_token").empty())
      return fail("the token endpoint answered " + std::to_string(got->status) + " without a token",
                  answer);
    last_cause_.clear();
    Response response;
    response.body = std::move(got->body);
    response.headers.emplace_back("cache-control", "no-store");
    answer(std::move(response));
  });
}

void TokenRelay::fail(const std::string& cause, const Answer& answer) {
  if (std::exchange(last_cause_, cause) != cause) report_(cause);
  answer(token_error(503, "temporarily_unavailable",
                     "The node got no token from the issuer. Its log has the cause."));
}

}  // namespace warren::http

#include "node/http/api_guard.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/http/metrics/metrics.h"
#include "node/http/server/call.h"
#include "node/http/server/login.h"

namespace warren::http {

namespace {

/// `*` stands for any one segment.
bool path_begins_with(const std::vector<std::string>& path,
                      std::initializer_list<std::string_view> segments) {
  return path.size() >= segments.size() &&
         std::equal(segments.begin(), segments.end(), path.begin(),
                    [](std::string_view wanted, const std::string& given) {
                      return wanted == "*" || wanted == given;
                    });
}

std::optional<Response> refusal_by_settings(const config::HttpGuardSettings& settings,
                                            std::string_view path_prefix, const Request& request) {
  if (request.method == "GET" || request.method == "OPTIONS") return std::nullopt;
  std::vector<std::string> path = request.path;
  strip_prefix(path, path_prefix);
  if (settings.passwords_refused && request.method == "POST" &&
      path_begins_with(path, {"api", "login"}))
    return error_response(401, "not_authorised",
                          "Logins with a password are disabled (management.disable_basic_auth)");
  if (settings.operator_policies_locked &&
      (path_begins_with(path, {"api", "operator-policies"}) ||
       path_begins_with(path, {"api", "parameters", "operator_policy"})))
    return error_response(405, "method_not_allowed",
                          "Broker settings disallow editing of "
                          "operator policies.");
  if (settings.replicas_locked &&
      (path_begins_with(path, {"api", "queues", "quorum", "*", "*", "replicas"}) ||
       path_begins_with(path, {"api", "queues", "quorum", "replicas", "on", "*"})))
    return error_response(405, "method_not_allowed",
                          "Broker settings disallow quorum queue "
                          "replica operations.");
  return std::nullopt;
}

Response metrics_login_failed() {
  Response response = wrong_login();
  response.headers.emplace_back("www-authenticate", "Basic realm=\"RabbitMQ Prometheus\"");
  return response;
}

}  // namespace

void ApiGuard::serve(Request request, std::function<void(Response)> answer) const {
  if (!settings_.security_headers.empty())
    answer = [headers = settings_.security_headers, next = std::move(answer)](Response response) {
      response.headers.insert(response.headers.end(), headers.begin(), headers.end());
      next(std::move(response));
    };
  if (auto refusal = refusal_by_settings(settings_, node_.settings().http.path_prefix, request))
    return answer(std::move(*refusal));
  if (page_login_->serve(request, answer)) return;
  if (settings_.passwords_refused) {
    request.cookie.clear();  // a session of the web page, which began with a password
    if (!parse_bearer(request.authorization)) request.authorization.clear();
  }
  handle(node_, std::move(request), std::move(answer));
}

void ApiGuard::trusts(const Request& request,
                      const std::function<void(const Result<void>&)>& done) const {
  if (settings_.passwords_refused && !parse_bearer(request.authorization))
    return done(make_error(Errc::unauthenticated, "logins with a password are disabled"));
  check_credentials(node_, request, done);
}

void ApiGuard::serve_metrics(const Request& request,
                             const std::function<void(Response)>& answer) const {
  if (!settings_.metrics_need_login) return handle_metrics(node_, request, answer);
  const auto claim = claim_of(request);
  if (!claim || node_.app() == nullptr) return answer(metrics_login_failed());
  check_login(node_.app()->broker(), node_.app()->life(), request, *claim,
              [&node = node_, request, answer](const Result<access::Identity>& who) {
                if (!who && who.error().code == Errc::unavailable)
                  return answer(login_unavailable());
                if (!who) return answer(metrics_login_failed());
                auto& rights = node.app()->broker().access();
                if (!rights.has_tag(*who, "monitoring") && !rights.has_tag(*who, "administrator"))
                  return answer(metrics_login_failed());
                handle_metrics(node, request, answer);
              });
}

}  // namespace warren::http

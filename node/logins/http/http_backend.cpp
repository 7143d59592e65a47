#include "node/logins/http/http_backend.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/plumbing/strings.h"

namespace warren::logins {

namespace {

using access::PermissionQuestion;

constexpr std::size_t kHttpAnswerMax = std::size_t{64} << 10;
constexpr std::string_view kWhiteSpace = " \t\r\n";

/// The service's decision. The words follow `allow`, and are the tags of a user.
struct Verdict {
  bool allowed{false};
  std::vector<std::string> words;
};

/// No error quotes the body, because an error page may repeat the request with its password.
Result<Verdict> verdict_of(Result<outbound::HttpResponse> answer) {
  if (!answer) return answer.error();
  if (answer->status != 200 && answer->status != 201)
    return make_error(Errc::unavailable, fmt::format("the status is {}", answer->status));
  std::vector<std::string> words = split_words(to_lower(answer->body), kWhiteSpace);
  if (words.empty() || (words.front() != "allow" && words.front() != "deny"))
    return make_error(Errc::unavailable, "the answer is neither allow nor deny");
  const bool allowed = words.front() == "allow";
  words.erase(words.begin());
  return Verdict{allowed, std::move(words)};
}

std::string_view word_for(access::Permission permission) {
  if (permission == access::Permission::configure) return "configure";
  return permission == access::Permission::write ? "write" : "read";
}

class HttpBackend final : public access::RemoteBackend {
 public:
  HttpBackend(config::HttpAuthSettings settings, std::unique_ptr<outbound::HttpClient> for_logins,
              std::unique_ptr<outbound::HttpClient> for_checks)
      : settings_(std::move(settings)),
        for_logins_(std::move(for_logins)),
        for_checks_(std::move(for_checks)) {}

  void authenticate(const access::LoginRequest& request, LoginDone done) override {
    // A Bearer token of the HTTP API has no name, and must not reach the service's access log.
    if (request.user.empty())
      return done(make_error(Errc::unauthenticated, "the HTTP backend needs a user name"));
    outbound::FormFields fields{{"username", request.user}};
    if (request.password) fields.emplace_back("password", *request.password);
    if (!request.origin.vhost.empty()) fields.emplace_back("vhost", request.origin.vhost);
    if (!request.origin.client_id.empty())
      fields.emplace_back("client_id", request.origin.client_id);
    ask(*for_logins_, settings_.user_url, fields,
        [user = request.user, done = std::move(done)](Result<Verdict> verdict) {
          if (!verdict) return done(verdict.error());
          if (!verdict->allowed)
            return done(make_error(Errc::unauthenticated, "the HTTP backend denies the login"));
          done(access::RemoteUser{user, std::move(verdict->words)});
        });
  }

  void authorize(const access::RemoteUser& user, const PermissionQuestion& question,
                 AnswerDone done) override {
    const std::string tags = fmt::format("{}", fmt::join(user.tags, " "));
    ask(*for_checks_, url_for(question.about), fields_for(user.name, tags, question),
        [done = std::move(done)](Result<Verdict> verdict) {
          if (!verdict) return done(verdict.error());
          if (verdict->allowed && !verdict->words.empty())
            return done(
                make_error(Errc::unavailable, "only a login's answer may go on after allow"));
          done(verdict->allowed);
        });
  }

 private:
  const std::string& url_for(PermissionQuestion::About about) const {
    if (about == PermissionQuestion::About::vhost) return settings_.vhost_url;
    return about == PermissionQuestion::About::topic ? settings_.topic_url : settings_.resource_url;
  }

  static outbound::FormFields fields_for(std::string_view user, std::string_view tags,
                                         const PermissionQuestion& question) {
    const bool topic = question.about == PermissionQuestion::About::topic;
    outbound::FormFields fields{{"username", user}, {"vhost", question.vhost}};
    if (question.about == PermissionQuestion::About::vhost) {
      fields.emplace_back("ip", question.host);
    } else {
      const char* kind = question.kind == access::ResourceKind::queue ? "queue" : "exchange";
      fields.emplace_back("resource", topic ? "topic" : kind);
      fields.emplace_back("name", question.name);
      fields.emplace_back("permission", word_for(question.permission));
    }
    fields.emplace_back("tags", tags);
    if (topic) {
      fields.emplace_back("routing_key", question.routing_key);
      fields.emplace_back("variable_map.username", user);
      fields.emplace_back("variable_map.vhost", question.vhost);
    }
    if (!question.client_id.empty())
      fields.emplace_back(topic ? "variable_map.client_id" : "client_id", question.client_id);
    return fields;
  }

  void ask(outbound::HttpClient& client, const std::string& url, const outbound::FormFields& fields,
           std::function<void(Result<Verdict>)> done) {
    outbound::HttpRequest request;
    request.url = url;
    if (settings_.post) {
      request.method = outbound::HttpRequest::Method::post;
      request.body = outbound::form_encoded(fields);
    } else {
      request.url += url.find('?') == std::string::npos ? '?' : '&';
      request.url += outbound::form_encoded(fields);
    }
    request.timeout_ms = settings_.request_timeout_ms;
    request.connect_timeout_ms = settings_.connection_timeout_ms;
    request.response_max = kHttpAnswerMax;
    request.tls = settings_.tls;
    // `url` is a member, and the client drops this callback when the backend goes.
    client.send(std::move(request),
                [&url, done = std::move(done)](Result<outbound::HttpResponse> answer) {
                  auto verdict = verdict_of(std::move(answer));
                  if (verdict) return done(std::move(verdict));
                  done(make_error(verdict.error().code,
                                  outbound::shown_url(url) + ": " + verdict.error().text));
                });
  }

  const config::HttpAuthSettings settings_;
  const std::unique_ptr<outbound::HttpClient> for_logins_, for_checks_;
};

}  // namespace

std::shared_ptr<access::RemoteBackend> make_http_backend(
    config::HttpAuthSettings settings, std::unique_ptr<outbound::HttpClient> for_logins,
    std::unique_ptr<outbound::HttpClient> for_checks) {
  return std::make_shared<HttpBackend>(std::move(settings), std::move(for_logins),
                                       std::move(for_checks));
}

}  // namespace warren::logins

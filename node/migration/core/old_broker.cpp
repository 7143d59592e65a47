#include "node/migration/core/old_broker.h"

#include <fmt/format.h>

#include <cctype>
#include <charconv>
#include <utility>

#include "base/encoding.h"
#include "base/text.h"
#include "base/uri.h"

namespace warren::migration {

namespace {

constexpr Millis kApiAnswerMs = 60'000, kConnectMs = 5000;
constexpr std::size_t kApiAnswerBytesMax = std::size_t{256} << 20;

Error refusal_of(const std::string& url, const outbound::HttpResponse& response) {
  constexpr std::size_t kQuoted = 200;
  const Errc code = response.status == 404   ? Errc::not_found
                    : response.status == 401 ? Errc::unauthenticated
                    : response.status < 500  ? Errc::invalid_argument
                                             : Errc::unavailable;
  const char* advice =
      code == Errc::unauthenticated
          ? "; the password must be right, and the login must be that of an administrator"
          : "";
  return make_error(
      code, fmt::format("{} has answered {} {}{}", outbound::shown_url(url), response.status,
                        printable(response.body.substr(0, kQuoted)), advice));
}

}  // namespace

std::string api_path(std::initializer_list<std::string_view> segments) {
  const auto is_plain = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '_';
  };
  std::string path;
  for (const std::string_view segment : segments)
    path += (path.empty() ? "" : "/") + percent_encode(segment, is_plain);
  return path;
}

bool OldBroker::offers(std::string_view protocol) const {
  const auto found = source_.addresses.find(protocol);
  return found != source_.addresses.end() && !found->second.empty();
}

const std::string& OldBroker::address(std::string_view protocol) const {
  const std::vector<std::string>& all = source_.addresses.find(protocol)->second;
  const auto failures = failures_.find(protocol);
  return all[failures == failures_.end() ? 0 : failures->second % all.size()];
}

void OldBroker::avoid(const std::string& failed) {
  for (const auto& [protocol, urls] : source_.addresses)
    if (!urls.empty() && address(protocol) == failed) ++failures_[protocol];
}

shovel::Uri OldBroker::uri(std::string_view protocol, const std::string& vhost) const {
  shovel::Uri uri;
  uri.shown = address(protocol);
  const UriParts parts = split_uri(uri.shown).value_or(UriParts{});
  uri.tls = parts.scheme.ends_with('s');
  uri.host = parts.host;
  std::from_chars(parts.port.data(), parts.port.data() + parts.port.size(), uri.port);
  uri.user = source_.user;
  uri.password = source_.password;
  uri.vhost = vhost;
  uri.options = {{"verify", "verify_peer"},
                 {"cacertfile", source_.ca_file},
                 {"certfile", source_.cert_file},
                 {"keyfile", source_.key_file},
                 {"connection_timeout", std::to_string(kConnectMs)}};
  return uri;
}

void OldBroker::send(ApiRequest request, Answer answer) {
  attempt(std::move(request), std::move(answer), source_.addresses.at("http").size() - 1);
}

void OldBroker::attempt(ApiRequest request, Answer answer, std::size_t attempts_left) {
  const std::string base = address("http"), url = base + "/api/" + request.path;
  outbound::HttpRequest http;
  http.method = request.method;
  http.url = url;
  http.body = request.body;
  http.headers = {"Content-Type: application/json",
                  "Authorization: Basic " + to_base64(source_.user + ":" + source_.password)};
  http.timeout_ms = kApiAnswerMs;
  http.connect_timeout_ms = kConnectMs;
  http.response_max = kApiAnswerBytesMax;
  http.tls.ca_file = source_.ca_file;
  http.tls.cert_file = source_.cert_file;
  http.tls.key_file = source_.key_file;
  const auto judge = [=, this, request = std::move(request),
                      answer = std::move(answer)](Result<outbound::HttpResponse> response) {
    if (response && response->status < 300) return answer(std::move(response->body));
    const Error error = response
                            ? refusal_of(url, *response)
                            : make_error(Errc::unavailable, base + ": " + response.error().text,
                                         response.error().cause);
    if (error.code != Errc::unavailable) return answer(error);
    avoid(base);
    attempts_left == 0 ? answer(error) : attempt(request, answer, attempts_left - 1);
  };
  env_.http(std::move(http), lifetime_.guard(judge));
}

void OldBroker::send_all(std::vector<ApiRequest> requests, Done done) {
  send_from(std::make_shared<std::vector<ApiRequest>>(std::move(requests)), 0, std::move(done));
}

void OldBroker::send_from(const std::shared_ptr<std::vector<ApiRequest>>& requests,
                          std::size_t index, Done done) {
  if (index == requests->size()) return done({});
  const bool deletes = (*requests)[index].method == HttpMethod::remove;
  send(std::move((*requests)[index]),
       [=, this, done = std::move(done)](const Result<std::string>& answer) {
         if (!answer && !(deletes && answer.error().code == Errc::not_found))
           return done(answer.error());
         send_from(requests, index + 1, done);
       });
}

}  // namespace warren::migration

#include "node/runtime/kubernetes.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <ctime>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/regular_file.h"
#include "node/outbound/curl_client.h"

namespace warren::server {

namespace {

namespace json = boost::json;
using config::KubernetesSettings;

constexpr std::size_t kAnswerMax = std::size_t{8} << 20;

Result<std::string> line_of(const std::string& path) {
  if (const auto text = read_regular_file(path); text && !text->starts_with('\n'))
    return text->substr(0, text->find('\n'));
  return make_error(Errc::io, fmt::format("{} cannot be read or is empty", path));
}

std::string where(const KubernetesSettings& settings) {
  const bool bare_ipv6 = settings.host.find(':') != std::string::npos && settings.host[0] != '[';
  return fmt::format("{}://{}:{}", settings.tls ? "https" : "http",
                     bare_ipv6 ? "[" + settings.host + "]" : settings.host, settings.port);
}

struct Question {
  std::string_view verb;
  std::string kind;  ///< of the objects in the pod's namespace
  std::string name;  ///< the object's name
  std::string body;
  std::string_view right;  ///< the permission that the service account needs
};

/// Errors: permission_denied or unavailable for an HTTP error, with the details in the text.
Result<std::string> ask(const KubernetesSettings& settings, const Question& question,
                        Millis deadline_ms) {
  auto space = line_of(settings.namespace_file);
  if (!space) return space.error();
  auto token = line_of(settings.token_file);
  if (!token) return token.error();
  const std::string path = fmt::format("/api/v1/namespaces/{}/{}{}{}", *space, question.kind,
                                       question.name.empty() ? "" : "/", question.name);
  outbound::HttpRequest request;
  if (question.verb == "POST") request.method = outbound::HttpRequest::Method::post;
  request.url = where(settings) + path;
  request.headers = {"Authorization: Bearer " + *token, "Accept: application/json",
                     "Content-Type: application/json"};
  request.body = question.body;
  request.timeout_ms = deadline_ms;
  request.response_max = kAnswerMax;
  request.tls.ca_file = settings.ca_file;
  auto answer = outbound::fetch(std::move(request));
  if (!answer)
    return make_error(Errc::unavailable, fmt::format("Kubernetes' API at {}: {}", where(settings),
                                                     answer.error().text));
  const int status = answer->status;
  if (status >= 200 && status < 300) return std::move(answer->body);
  std::string refusal = fmt::format("Kubernetes' API at {} answers {} to {} {}", where(settings),
                                    status, question.verb, path);
  if (status == 401 || status == 403)
    return make_error(Errc::permission_denied,
                      fmt::format("{}: the pod's service account needs a role that may {}", refusal,
                                  question.right));
  if (status == 404 && !question.name.empty())
    refusal += ": cluster_formation.k8s.service_name must name the service of the nodes";
  return make_error(Errc::unavailable, std::move(refusal));
}

}  // namespace

Result<std::vector<std::string>> hosts_of_endpoints(std::string_view text,
                                                    const KubernetesSettings& settings) {
  boost::system::error_code error;
  const json::value document = json::parse({text.data(), text.size()}, error);
  const json::object* endpoints = error ? nullptr : document.if_object();
  if (endpoints == nullptr)
    return make_error(Errc::io, "Kubernetes' answer is not an Endpoints object");
  const char* field = settings.by_ip ? "ip" : "hostname";
  std::vector<std::string> hosts;
  for (const json::value& subset : array_in(endpoints, "subsets")) {
    for (const char* group : {"addresses", "notReadyAddresses"}) {
      for (const json::value& address : array_in(subset, group)) {
        const json::value* host = member_in(address, field);
        // The pods of a Deployment have no host name in an endpoint. The pod's name is used
        // instead.
        if (host == nullptr && settings.by_pod_name)
          host = address.find_pointer("/targetRef/name", error);
        if (host == nullptr || !host->is_string())
          return make_error(
              Errc::not_found,
              fmt::format(
                  "an endpoint of service {} has no {}: set cluster_formation.k8s.address_type "
                  "to what the nodes are named after",
                  settings.service, field));
        std::string name(host->get_string());
        if (settings.dashed)
          std::replace_if(
              name.begin(), name.end(), [](char c) { return c == '.' || c == ':'; }, '-');
        hosts.push_back(name + settings.hostname_suffix);
      }
    }
  }
  return hosts;
}

Result<std::vector<std::string>> ask_kubernetes(const KubernetesSettings& settings,
                                                Millis deadline_ms) {
  const auto answer =
      ask(settings, {"GET", "endpoints", settings.service, "", "get endpoints"}, deadline_ms);
  if (!answer) return answer.error();
  return hosts_of_endpoints(*answer, settings);
}

Result<void> tell_kubernetes(const KubernetesSettings& settings, const KubernetesEvent& event,
                             Millis deadline_ms) {
  auto space = line_of(settings.namespace_file);
  if (!space) return space.error();
  const std::time_t now = event.at_ms / 1000;
  std::tm utc{};
  ::gmtime_r(&now, &utc);
  const std::string time =
      fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}Z", utc.tm_year + 1900, utc.tm_mon + 1,
                  utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec);
  const json::object body{
      {"metadata", {{"namespace", *space}, {"name", fmt::format("{}.{}", event.pod, event.at_ms)}}},
      {"involvedObject",
       {{"apiVersion", "v1"}, {"kind", "Pod"}, {"name", event.pod}, {"namespace", *space}}},
      {"source", {{"component", event.pod + "/rabbitmq_peer_discovery"}, {"host", event.pod}}},
      {"type", event.warning ? "Warning" : "Normal"},
      {"reason", event.warning ? "Failed" : "Created"},
      {"message", event.message},
      {"firstTimestamp", time},
      {"lastTimestamp", time},
      {"count", 1}};
  const auto answer =
      ask(settings, {"POST", "events", "", json::serialize(body), "create events"}, deadline_ms);
  return answer ? Result<void>() : answer.error();
}

}  // namespace warren::server

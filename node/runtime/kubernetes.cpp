#include "node/runtime/kubernetes.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/json.hpp>
#include <cstring>
#include <ctime>
#include <fstream>
#include <memory>

namespace warren::server {

namespace {

namespace http = boost::beast::http;
namespace json = boost::json;
using config::KubernetesSettings;

constexpr std::size_t kAnswerMax = std::size_t{8} << 20;

struct Free {
  void operator()(BIO* bio) const { BIO_free_all(bio); }
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
};

Result<std::string> line_of(const std::string& path) {
  std::ifstream file(path);
  std::string line;
  if (file && std::getline(file, line) && !line.empty()) return line;
  return make_error(Errc::io, fmt::format("{} cannot be read or is empty", path));
}

std::string where(const KubernetesSettings& settings) {
  return fmt::format("{}://{}:{}", settings.tls ? "https" : "http", settings.host, settings.port);
}

Error failed(const KubernetesSettings& settings, std::string_view what) {
  const unsigned long code = ERR_peek_error();
  const char* reason =
      ERR_SYSTEM_ERROR(code) ? std::strerror(ERR_GET_REASON(code)) : ERR_reason_error_string(code);
  std::string text = fmt::format("Kubernetes' API at {}: {}", where(settings), what);
  if (reason != nullptr) text += fmt::format(" ({})", reason);
  ERR_clear_error();
  return make_error(Errc::unavailable, std::move(text));
}

/// One connection that blocks no longer than until `deadline`. Owner: ask_kubernetes's stack.
class Connection {
 public:
  Connection(const KubernetesSettings& settings, std::time_t deadline)
      : settings_(settings), deadline_(deadline) {}

  Result<void> open() {
    ERR_clear_error();
    if (auto made = make(); !made) return made;
    BIO_set_conn_hostname(bio_.get(), settings_.host.c_str());
    BIO_set_conn_port(bio_.get(), std::to_string(settings_.port).c_str());
    BIO_set_nbio(bio_.get(), 1);
    while (BIO_do_connect(bio_.get()) <= 0)
      if (!BIO_should_retry(bio_.get()) || !wait()) return failed(settings_, "no connection");
    return {};
  }

  Result<void> send(std::string_view text) {
    while (!text.empty()) {
      const int sent = BIO_write(bio_.get(), text.data(), static_cast<int>(text.size()));
      if (sent > 0)
        text.remove_prefix(static_cast<std::size_t>(sent));
      else if (!BIO_should_retry(bio_.get()) || !wait())
        return failed(settings_, "the question could not be sent");
    }
    return {};
  }

  Result<http::response<http::string_body>> receive() {
    http::response_parser<http::string_body> parser;
    parser.body_limit(kAnswerMax);
    boost::system::error_code error;
    std::string waiting;
    while (!parser.is_done()) {
      char part[16384];
      const int got = BIO_read(bio_.get(), part, sizeof part);
      if (got > 0) {
        waiting.append(part, static_cast<std::size_t>(got));
        while (!waiting.empty() && !parser.is_done()) {
          const std::size_t used = parser.put(boost::asio::buffer(waiting), error);
          waiting.erase(0, used);
          if (error == http::error::need_more || (!error && used == 0)) break;
          if (error) return failed(settings_, "the answer is not HTTP: " + error.message());
        }
        error = {};
      } else if (!BIO_should_retry(bio_.get())) {
        parser.put_eof(error);
        if (error || !parser.is_done()) return failed(settings_, "the answer ends too early");
      } else if (!wait()) {
        return failed(settings_, "no answer in time");
      }
    }
    return parser.release();
  }

 private:
  Result<void> make() {
    if (!settings_.tls) {
      bio_.reset(BIO_new(BIO_s_connect()));
      return {};
    }
    context_.reset(SSL_CTX_new(TLS_client_method()));
    if (SSL_CTX_load_verify_locations(context_.get(), settings_.ca_file.c_str(), nullptr) != 1)
      return failed(settings_, settings_.ca_file + " has no certificate");
    SSL_CTX_set_verify(context_.get(), SSL_VERIFY_PEER, nullptr);
    bio_.reset(BIO_new_ssl_connect(context_.get()));
    SSL* ssl = nullptr;
    BIO_get_ssl(bio_.get(), &ssl);
    // An IP address is matched against the certificate's addresses, and a host name against its
    // names.
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), settings_.host.c_str()) != 1) {
      SSL_set1_host(ssl, settings_.host.c_str());
      SSL_set_tlsext_host_name(ssl, settings_.host.c_str());
    }
    ERR_clear_error();
    return {};
  }
  bool wait() { return BIO_wait(bio_.get(), deadline_, 20) == 1; }

  const KubernetesSettings& settings_;
  const std::time_t deadline_;
  std::unique_ptr<SSL_CTX, Free> context_;
  std::unique_ptr<BIO, Free> bio_;
};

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
  Connection connection(settings, std::time(nullptr) + deadline_ms / 1000 + 1);
  if (auto opened = connection.open(); !opened) return opened.error();
  const std::string text = fmt::format(
      "{} {} HTTP/1.1\r\nHost: {}:{}\r\nAuthorization: Bearer {}\r\nAccept: "
      "application/json\r\nContent-Type: "
      "application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{}",
      question.verb, path, settings.host, settings.port, *token, question.body.size(),
      question.body);
  if (auto sent = connection.send(text); !sent) return sent.error();
  auto answer = connection.receive();
  if (!answer) return answer.error();
  const unsigned status = answer->result_int();
  if (status >= 200 && status < 300) return std::move(answer->body());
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
  const json::value* subsets = endpoints->if_contains("subsets");
  if (subsets == nullptr || !subsets->is_array()) return hosts;
  for (const json::value& subset : subsets->get_array()) {
    for (const char* group : {"addresses", "notReadyAddresses"}) {
      const json::value* addresses =
          subset.is_object() ? subset.get_object().if_contains(group) : nullptr;
      if (addresses == nullptr || !addresses->is_array()) continue;
      for (const json::value& address : addresses->get_array()) {
        const json::value* host =
            address.is_object() ? address.get_object().if_contains(field) : nullptr;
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

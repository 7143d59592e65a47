#include "node/outbound/transfer.h"

#include <fmt/core.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/error_cause.h"
#include "base/net/authorities.h"
#include "base/regular_file.h"
#include "base/uri.h"

namespace warren::outbound {

namespace {

constexpr long kRedirectsMax = 5;
constexpr long kTcpProbeAfterSeconds = 30, kTcpProbeIntervalSeconds = 5;
/// The connections of a burst share one lookup, and a service that has moved is found at once.
constexpr long kKeepAddressSeconds = 1;

/// libcurl has no code of its own for a server's TLS alert, and some versions have none for a bad
/// key.
Cause cause_of_curl_error(CURLcode code, std::string_view detail) {
  const bool is_about_certificate =
      code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CERTPROBLEM ||
      code == CURLE_SSL_CACERT_BADFILE || detail.find("certificate") != std::string_view::npos ||
      detail.find("key file") != std::string_view::npos;
  return is_about_certificate ? Cause::bad_certificate : Cause::unspecified;
}

}  // namespace

void initialise_curl() {
  [[maybe_unused]] static const CURLcode once = curl_global_init(CURL_GLOBAL_DEFAULT);
}

template <class Value>
void Transfer::set(CURLoption option, Value value) {
  if (refused_ == CURLE_OK) refused_ = curl_easy_setopt(easy_.get(), option, value);
}

/// An empty text leaves the library's default in place.
void Transfer::set_text(CURLoption option, const std::string& text) {
  if (!text.empty()) set(option, text.c_str());
}

void Transfer::append(TextList& list, const std::string& text) {
  curl_slist* first = curl_slist_append(list.get(), text.c_str());
  if (!list) list.reset(first);
}

Transfer::Transfer(HttpRequest request) : request_(std::move(request)) {
  initialise_curl();
  easy_.reset(curl_easy_init());
  if (!easy_) refused_ = CURLE_FAILED_INIT;
  set(CURLOPT_ERRORBUFFER, detail_.data());
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_QUICK_EXIT, 1L);  // a timeout does not wait for a name server that hangs
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_PROXY, request_.proxy.c_str());
  set(CURLOPT_NOPROXY, "");
  set(CURLOPT_USERAGENT, "Warren");
  set(CURLOPT_TIMEOUT_MS, static_cast<long>(std::max<Millis>(request_.timeout_ms, 1)));
  set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(request_.connect_timeout_ms));
  set(CURLOPT_DNS_CACHE_TIMEOUT, kKeepAddressSeconds);
  set(CURLOPT_TCP_KEEPALIVE, 1L);  // keeps an idle connection open in firewalls
  set(CURLOPT_TCP_KEEPIDLE, kTcpProbeAfterSeconds);
  set(CURLOPT_TCP_KEEPINTVL, kTcpProbeIntervalSeconds);
  set(CURLOPT_WRITEFUNCTION, &Transfer::received);
  set(CURLOPT_WRITEDATA, this);
  set(CURLOPT_MAXFILESIZE_LARGE, static_cast<curl_off_t>(request_.response_max));
  if (request_.follow_redirects) {
    set(CURLOPT_FOLLOWLOCATION, 1L);
    set(CURLOPT_MAXREDIRS, kRedirectsMax);
    set(CURLOPT_REDIR_PROTOCOLS_STR, request_.url.starts_with("http:") ? "http,https" : "https");
  }
  if (request_.method == HttpRequest::Method::put) set(CURLOPT_CUSTOMREQUEST, "PUT");
  if (request_.method == HttpRequest::Method::remove) {
    set(CURLOPT_CUSTOMREQUEST, "DELETE");
  } else if (request_.method != HttpRequest::Method::get) {
    set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
    set(CURLOPT_POSTFIELDS, request_.body.data());
    append(headers_, "Expect:");
  }
  for (const std::string& header : request_.headers) append(headers_, header);
  set_address();
  set_tls();
  set(CURLOPT_HTTPHEADER, headers_.get());
}

/// libcurl takes the name for TLS from the URL. To use another name, the URL gets that name and
/// the connection is led back to the real host.
void Transfer::set_address() {
  const std::string& name = request_.tls.server_name;
  const auto parts = split_uri(request_.url);
  if (name.empty() || !parts || parts->scheme != "https" || parts->host.empty())
    return set(CURLOPT_URL, request_.url.c_str());
  const std::size_t brackets = parts->host.find(':') == std::string_view::npos ? 0 : 1;
  const auto at = static_cast<std::size_t>(parts->host.data() - request_.url.data()) - brackets;
  const std::string host = request_.url.substr(at, parts->host.size() + 2 * brackets);
  set(CURLOPT_URL, std::string(request_.url).replace(at, host.size(), name).c_str());
  append(connect_to_, fmt::format("{}::{}:", name, host));
  set(CURLOPT_CONNECT_TO, connect_to_.get());
  append(headers_, fmt::format("Host: {}{}{}", host, parts->port.empty() ? "" : ":", parts->port));
}

void Transfer::set_tls() {
  const config::ClientTls& tls = request_.tls;
  // libcurl would wait for a FIFO beyond any timeout. It reports a missing file by itself.
  for (const std::string* path : {&tls.cert_file, &tls.key_file}) {
    if (refused_ != CURLE_OK || ::access(path->c_str(), F_OK) != 0) continue;
    const auto regular = check_regular_file(*path);
    if (regular || (request_.url.starts_with("http:") && !request_.follow_redirects)) continue;
    refuse_file(CURLE_SSL_CERTPROBLEM, *path, regular.error());
  }
  set(CURLOPT_SSL_VERIFYPEER, tls.verify_peer ? 1L : 0L);
  set(CURLOPT_SSL_VERIFYHOST, tls.verify_peer ? 2L : 0L);
  // libcurl would parse the authorities for each connection. It gets them from prepare_tls().
  set(CURLOPT_CAINFO, static_cast<const char*>(nullptr));
  set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  set(CURLOPT_SSL_CTX_FUNCTION, &Transfer::prepare_tls);
  set(CURLOPT_SSL_CTX_DATA, this);
  set_text(CURLOPT_SSLCERT, tls.cert_file);
  set_text(CURLOPT_SSLKEY, tls.key_file);
  set(CURLOPT_KEYPASSWD, tls.key_password.c_str());  // also if empty, so that nothing prompts
  const long oldest = tls.allow_tls12 ? CURL_SSLVERSION_TLSv1_2 : CURL_SSLVERSION_TLSv1_3;
  const long newest = tls.allow_tls13 ? CURL_SSLVERSION_MAX_TLSv1_3 : CURL_SSLVERSION_MAX_TLSv1_2;
  set(CURLOPT_SSLVERSION, oldest | newest);
  std::string of_tls12, of_tls13;
  for (const std::string& cipher : tls.ciphers) {
    std::string& list = cipher.starts_with("TLS_") ? of_tls13 : of_tls12;
    list += (list.empty() ? "" : ":") + cipher;
  }
  set_text(CURLOPT_SSL_CIPHER_LIST, of_tls12);
  set_text(CURLOPT_TLS13_CIPHERS, of_tls13);
}

/// libcurl calls this for each new connection.
CURLcode Transfer::prepare_tls(CURL*, void* context, void* self) {
  auto& transfer = *static_cast<Transfer*>(self);
  const config::ClientTls& tls = transfer.request_.tls;
  if (!tls.verify_peer) return CURLE_OK;
  auto* rules = static_cast<SSL_CTX*>(context);
  if (tls.depth) SSL_CTX_set_verify_depth(rules, *tls.depth);
  // A trusted certificate need not be a root, as is usual with libcurl.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(rules), X509_V_FLAG_PARTIAL_CHAIN);
  if (const auto done = net::trust_authorities(rules, tls.ca_file); !done)
    transfer.refuse_file(CURLE_SSL_CACERT_BADFILE, tls.ca_file, done.error());
  return transfer.refused_;
}

void Transfer::refuse_file(CURLcode code, const std::string& path, const Error& error) {
  refused_ = code;
  refused_file_ = fmt::format("{} cannot be used: {}", path, error.text);
}

std::size_t Transfer::received(char* data, std::size_t size, std::size_t count, void* self) {
  auto& transfer = *static_cast<Transfer*>(self);
  const std::size_t bytes = size * count;
  transfer.too_large_ = transfer.body_.size() + bytes > transfer.request_.response_max;
  if (transfer.too_large_) return 0;
  transfer.body_.append(data, bytes);
  return bytes;
}

Result<HttpResponse> Transfer::outcome(CURLcode code) {
  if (!refused_file_.empty())
    return make_error(Errc::unavailable, refused_file_, Cause::bad_certificate);
  if (refused_ != CURLE_OK) code = refused_;
  if (too_large_ || code == CURLE_FILESIZE_EXCEEDED)
    return make_error(Errc::exhausted,
                      fmt::format("the answer is larger than {} bytes", request_.response_max));
  // libcurl's text of a timeout has a measured time, which would make each such error a new one.
  if (code == CURLE_OPERATION_TIMEDOUT) return make_error(Errc::timeout, "no answer in time");
  if (code == CURLE_COULDNT_CONNECT) return make_error(Errc::unavailable, "no connection");
  if (code != CURLE_OK) {
    // These two texts may quote a URL or a proxy with its password.
    const bool may_quote = code == CURLE_URL_MALFORMAT || code == CURLE_COULDNT_RESOLVE_PROXY;
    const char* detail =
        detail_[0] == '\0' || may_quote ? curl_easy_strerror(code) : detail_.data();
    const bool untrusted = code == CURLE_PEER_FAILED_VERIFICATION;
    return make_error(Errc::unavailable,
                      fmt::format("{}{}", untrusted ? "certificate verify failed: " : "", detail),
                      cause_of_curl_error(code, detail));
  }
  long status = 0;
  curl_easy_getinfo(easy_.get(), CURLINFO_RESPONSE_CODE, &status);
  return HttpResponse{static_cast<int>(status), std::move(body_)};
}

}  // namespace warren::outbound

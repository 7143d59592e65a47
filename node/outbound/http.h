#pragma once
// Requests that this node sends to other HTTP services. This interface has no I/O, so that its
// users can be tested with a fake.

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "node/config/client_tls.h"

namespace warren::outbound {

struct HttpRequest {
  enum class Method : unsigned char { get, post, put, remove };
  Method method{Method::get};
  std::string url;                   ///< http or https
  std::vector<std::string> headers;  ///< each in the form "Name: value"
  std::string body;
  Millis timeout_ms{15'000};     ///< for the whole request, including its wait for a connection
  Millis connect_timeout_ms{0};  ///< 0: only `timeout_ms` applies
  std::size_t response_max{std::size_t{1} << 20};
  bool follow_redirects{false};  ///< a redirect never leads from https to http
  /// A URL, which may have a user and a password. The environment's proxy variables are ignored.
  std::string proxy;
  config::ClientTls tls;
};

struct HttpResponse {
  int status{0};
  std::string body;
};

/// A response with any status is a result. Errors: timeout; exhausted if the body exceeds
/// `response_max` or too many requests wait; unavailable for all others. The text of an error names
/// the cause, and never contains the URL's query or password.
using HttpDone = std::function<void(Result<HttpResponse>)>;

class HttpClient {
 public:
  virtual ~HttpClient() = default;
  /// Calls `done` once on the caller's thread, never within this call, and not at all after the
  /// client has been destroyed.
  virtual void send(HttpRequest request, HttpDone done) = 0;
};

using FormFields = std::vector<std::pair<std::string_view, std::string_view>>;
/// Encodes the fields as application/x-www-form-urlencoded, which is also the form of a query.
std::string form_encoded(const FormFields& fields);

/// Returns the URL without its user, password and query, for logs.
std::string shown_url(std::string_view url);

}  // namespace warren::outbound

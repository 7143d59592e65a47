#pragma once
// A request and a response of the management API as the handlers see them, and how targets and
// credentials are read. Pure: no sockets, no state.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/uri.h"

namespace warren::http {

struct Request {
  std::string method;                      ///< GET, PUT, ...; HEAD arrives as GET with `head`
  bool head{false};
  std::vector<std::string> path;           ///< segments, percent-decoded: {"api", "queues", "/"}
  bool ends_in_slash{false};               ///< the path as it was written
  std::map<std::string, std::string> query;  ///< the last of each name
  std::vector<std::pair<std::string, std::string>> pairs;  ///< all of them
  std::string authorization;               ///< the header's value
  std::string cookie;                      ///< the header Cookie
  bool tls{false};                         ///< came over TLS
  std::string origin;                      ///< the header Origin: the page that asks, when a browser does
  std::string fetch_site;                  ///< Sec-Fetch-Site: how a browser sees that page and this server
  std::string host, forwarded_host;        ///< what the client calls this server; a proxy may have changed the first
  std::string content_type;                ///< of the body, as it was sent
  bool gzip{false};                        ///< the client takes a compressed answer
  std::string reason;                      ///< the header X-Reason
  bool is_from_script{false};              ///< has X-Requested-With, by which a page says that it has a login form
  bool is_given_up{false};                 ///< the client has hung up during a stall of the node
  std::string body;
  bool loopback{false};                    ///< the peer is on this host
  std::string peer_host;                   ///< its address
  std::function<bool()> has_hung_up{};     ///< whether the client has closed its socket; empty without one
  /// Keeps a token of the node's Debts until the answer is sent, even if the port closes. Empty without a socket.
  std::function<void(std::shared_ptr<const void>)> owe_answer{};

  /// A query parameter; "" when absent.
  std::string parameter(const std::string& name) const;
  /// All values of a parameter that may come several times.
  std::vector<std::string> all(const std::string& name) const;
  /// True for a bare `name`, and for a value that read_query_flag() reads as true.
  bool flag(const std::string& name) const;
};

/// What a step of a long answer says of those to come.
enum class Next : std::uint8_t {
  more,
  end,
  now,    ///< what there is goes out at once; then there may be more
  later,  ///< `wake` will be called when there is more
};

struct Response {
  int status{200};
  std::string content_type{"application/json"};
  std::string body;
  /// Of a long answer what follows `body`: appends a little each time it is called.
  std::function<Next(std::string& out, const std::function<void()>& wake)> more;
  std::vector<std::pair<std::string, std::string>> headers;
  bool gzip{false};     ///< `body` is compressed already
  bool live{false};     ///< goes on as long as the client listens; never compressed
  bool lasting{false};  ///< what stands at this address never changes
};

/// Undoes %XX. Errors: nothing on a cut or malformed escape, and on a NUL byte.
std::optional<std::string> decode_text(std::string_view text, Plus plus = Plus::literal);
/// Reads `true` and `false` in any case, `1` and `0`. Any other text gives nothing.
std::optional<bool> read_query_flag(std::string_view text);
/// Escapes all but letters, digits and -_. ; a space becomes '+'.
std::string quote_plus(std::string_view text);

/// Splits "/api/queues/%2F?page=1" into path and query of `out`. Empty segments are dropped, those of
/// escaped slashes are not. False when an escape is malformed.
bool parse_target(std::string_view target, Request& out);

/// Takes "/any/prefix" off a path that has it before "api", the page's files or its end. False when it has not.
bool strip_prefix(std::vector<std::string>& path, std::string_view prefix);

/// The token of a Bearer authorization header; nothing when it is none.
std::optional<std::string_view> parse_bearer(std::string_view header);
/// User and password of a Basic authorization header.
std::optional<std::pair<std::string, std::string>> parse_basic(std::string_view header);

/// A time as the header Date has it: "Sun, 06 Nov 1994 08:49:37 GMT".
std::string http_date(std::int64_t unix_seconds);

}  // namespace warren::http

#pragma once
// URIs and percent-encoding, over Boost.URL, whose headers only uri.cpp includes. No state.
// People write characters unescaped that RFC 3986 forbids, such as a space in the name of a queue
// or '#' in a password. Such a character stands for itself here, and there are no fragments.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren {

/// The meaning of '+'. It is a space in forms and in the queries of HTTP.
enum class Plus : bool { literal, space };

/// Undoes %XX. Returns nothing for an escape that is cut off or malformed.
std::optional<std::string> percent_decode(std::string_view text, Plus plus = Plus::literal);
/// Letters, digits and "-._~", which no part of a URI needs to escape. Source: RFC 3986, 2.3.
bool is_unreserved(char c);
/// Escapes every byte for which `keep` returns false. '%' is always escaped.
std::string percent_encode(std::string_view text, bool (*keep)(char), Plus plus = Plus::literal);

/// The decoded segments of a path without its leading slash: "a%2Fb//" has "a/b", "" and "".
/// The empty path has one empty segment. Returns nothing for a malformed escape.
std::optional<std::vector<std::string>> path_segments(std::string_view path);

struct QueryParameter {
  std::string name;
  std::optional<std::string> value;  ///< nothing when there is no '='
};
/// The decoded parameters of a query without its '?', in order; empty ones are left out.
/// Returns nothing for a malformed escape.
std::optional<std::vector<QueryParameter>> query_parameters(std::string_view query, Plus plus);

/// The parts of scheme://user:password@host:port/path?query, still encoded. They view the text.
struct UriParts {
  std::string_view scheme;
  std::optional<std::string_view> user, password;
  std::string_view host;                 ///< without the brackets of an IPv6 address
  bool unclosed_bracket{false};          ///< the host begins with '[' and has no ']'
  std::string_view port;                 ///< not checked
  std::optional<std::string_view> path;  ///< without its leading slash
  std::string_view query;
};
/// Returns nothing when the text has no "://".
std::optional<UriParts> split_uri(std::string_view text);

}  // namespace warren

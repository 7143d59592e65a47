#pragma once
// The addresses and the HTTP API of the old broker. Pure.

#include <functional>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/migration/core/record.h"

namespace warren::migration {

using HttpMethod = outbound::HttpRequest::Method;

/// Joins and escapes the segments of a path below /api/.
std::string api_path(std::initializer_list<std::string_view> segments);

struct ApiRequest {
  HttpMethod method{HttpMethod::get};
  std::string path;
  std::string body{};
};

/// Uses one node for each protocol, and changes to the next one when that node fails. No callback
/// is made after this object is gone.
class OldBroker {
 public:
  using Answer = std::function<void(Result<std::string>)>;

  /// `source` outlives this object, and may change.
  OldBroker(Env& env, const Source& source) : env_(env), source_(source) {}

  /// Errors: not_found, unauthenticated, invalid_argument (another refusal), unavailable.
  void send(ApiRequest request, Answer answer);
  /// Sends the requests in order until one fails. Deleting a missing object is no failure. `done`
  /// is called at once if there are no requests.
  void send_all(std::vector<ApiRequest> requests, Done done);

  bool offers(std::string_view protocol) const;
  /// The address, the login and the TLS options for a new connection. Requires: offers(protocol).
  shovel::Uri uri(std::string_view protocol, const std::string& vhost) const;
  /// A connection to `failed`, which uri() has given, could not be made.
  void note_failure(const shovel::Uri& failed) { avoid(failed.shown); }

 private:
  const std::string& address(std::string_view protocol) const;
  void avoid(const std::string& failed);
  void attempt(ApiRequest request, Answer answer, std::size_t attempts_left);
  void send_from(const std::shared_ptr<std::vector<ApiRequest>>& requests, std::size_t index,
                 Done done);

  Env& env_;
  const Source& source_;
  std::map<std::string, std::size_t, std::less<>> failures_;  ///< by protocol
  Lifetime lifetime_;
};

}  // namespace warren::migration

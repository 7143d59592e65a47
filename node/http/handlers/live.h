#pragma once
// A live view. It sends the answer of an API path as a server-sent event once a second, using the
// user's current permissions.

#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <string>

#include "node/http/server/call.h"

namespace warren::http {

/// Owner: the response that it writes; its timer and polls do not keep it alive after that. Bounds:
/// one event is in flight to the client at a time, so a slow reader skips updates.
class Live : public std::enable_shared_from_this<Live> {
 public:
  /// `view`: the request that is repeated.
  Live(CallRef call, Request view);
  ~Live();
  Live(const Live&) = delete;
  Live& operator=(const Live&) = delete;

  /// Whether the limit of live views is reached.
  static bool full();
  void begin();

 private:
  Next write(std::string& out, const std::function<void()>& wake);
  void tick();
  void look();
  void came(Response response);
  void read_on();
  void tell(std::string event);
  void end(int status, std::string_view body);

  const CallRef call_;
  const Request view_;
  boost::asio::steady_timer timer_;
  std::function<void()> wake_;  ///< set while the client can accept an event
  std::string event_;           ///< not yet written
  std::string body_;            ///< of the poll in progress
  decltype(Response::more) more_;
  std::size_t last_{0};  ///< a hash of the last event
  Millis trusted_until_{0};
  bool begun_{false}, looking_{false}, ended_{false};
};

}  // namespace warren::http

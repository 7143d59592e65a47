#pragma once
// A view that is kept up to date: server-sent events of what a path of the API answers, once a
// second, with the rights that the user has at that moment.

#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <string>

#include "node/http/server/call.h"

namespace warren::http {

/// Owner: the answer that it writes; its timer and looks hold it only while it is wanted.
/// Bounds: one event is on its way to the client at a time; a slow reader misses steps.
class Live : public std::enable_shared_from_this<Live> {
 public:
  /// `view`: the request that is repeated.
  Live(CallRef call, Request view);
  ~Live();
  Live(const Live&) = delete;
  Live& operator=(const Live&) = delete;

  /// All places are taken.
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
  std::function<void()> wake_;  ///< there while the client can take an event
  std::string event_;           ///< not yet written
  std::string body_;            ///< of the look under way
  decltype(Response::more) more_;
  std::size_t last_{0};  ///< a hash of what was told
  Millis trusted_until_{0};
  bool begun_{false}, looking_{false}, ended_{false};
};

}  // namespace warren::http

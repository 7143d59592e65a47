#pragma once
// Answers `rotate_cookie`. A step is taken only after all members have been asked. Private to
// cluster/transport.

#include <boost/json/fwd.hpp>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/net/resolver.h"
#include "cluster/transport/auth/cookie_state.h"
#include "cluster/transport/auth/session_table.h"
#include "cluster/transport/calls/control_api.h"

namespace warren::transport {

/// Owner: any thread.
class RotationService : public std::enable_shared_from_this<RotationService> {
 public:
  using OnCookies = std::function<void(std::vector<Cookie>)>;
  using Survey = std::function<void(const std::function<void(std::vector<MemberCookies>)>&)>;

  RotationService(SessionTable& sessions, Logger& log, OnCookies on_cookies)
      : sessions_(sessions), log_(log), on_cookies_(std::move(on_cookies)) {}

  void call(const boost::json::object& args, const std::shared_ptr<CallSink>& sink,
            const Survey& survey);
  /// A survey may outlast the server. Nothing that the constructor was given is used after this.
  void close();

 private:
  void take_step(const std::string& step, bool is_forced, const std::vector<MemberCookies>& members,
                 CallSink& sink);

  SessionTable& sessions_;
  Logger& log_;
  const OnCookies on_cookies_;
  net::Workers workers_{1, 64};  ///< A slow disc must not hold the threads of gRPC.
  std::mutex lock_;
  bool is_closed_{false};
};

}  // namespace warren::transport

#pragma once
// Reports the node's state to the service manager (systemd's Type=notify), as datagrams to the
// socket in $NOTIFY_SOCKET. Without that variable, nothing is sent.

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <string>

namespace warren::server {

class ServiceNotice {
 public:
  /// `socket` is a path, or `@name` for an abstract socket. An empty name disables the notices.
  explicit ServiceNotice(std::string socket) : socket_(std::move(socket)) {}
  /// Reads and unsets the variable, so that child processes cannot send notices in the node's name.
  static ServiceNotice from_environment();

  bool wanted() const { return !socket_.empty(); }
  /// Reports that the node is still starting, and extends the start time-out by `seconds`.
  void starting(const std::string& status, int seconds) const;
  void ready() const;     ///< clients can log in
  void stopping() const;  ///< a clean shutdown has begun

 private:
  void send(const std::string& lines) const;

  std::string socket_;
};

/// The instance for this process.
const ServiceNotice& service_notice();

/// Tells the service manager periodically that the start is still in progress. Owner: shared by the
/// timer and the code that calls end().
class StartNotice : public std::enable_shared_from_this<StartNotice> {
 public:
  explicit StartNotice(boost::asio::io_context& io) : timer_(io) {}
  void go_on();
  void end();

 private:
  boost::asio::steady_timer timer_;
  bool ended_{false};
};

}  // namespace warren::server

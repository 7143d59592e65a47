#pragma once
// Tells the service manager how far the node is (systemd's Type=notify): datagrams to the socket
// that $NOTIFY_SOCKET names. Without that variable everything here does nothing.

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <string>

namespace warren::server {

class ServiceNotice {
 public:
  /// `socket`: a path, or `@name` for an abstract one; empty: nobody listens.
  explicit ServiceNotice(std::string socket) : socket_(std::move(socket)) {}
  /// Takes the variable away: what the node runs must not speak for it.
  static ServiceNotice from_environment();

  bool wanted() const { return !socket_.empty(); }
  /// Still starting: `seconds` more may pass before the next word.
  void starting(const std::string& status, int seconds) const;
  void ready() const;     ///< clients can log in
  void stopping() const;  ///< in good order

 private:
  void send(const std::string& lines) const;

  std::string socket_;
};

/// The one of this process.
const ServiceNotice& service_notice();

/// Tells the manager again and again that the start goes on. Owner: shared by the timer and whoever
/// ends it.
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

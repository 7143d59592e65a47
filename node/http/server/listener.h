#pragma once
// A port that serves HTTP. It accepts connections (connection.h) and closes them.

#include <memory>
#include <string>

#include "base/result.h"
#include "node/http/server/connection.h"

namespace warren::http {

/// Owner: the loop's thread; kept alive by its pending operations. Order: open() once, close()
/// once.
class Listener : public std::enable_shared_from_this<Listener> {
 public:
  struct Place {
    std::string address;  ///< "" = all interfaces
    std::uint16_t port{0};
    const config::TlsSettings* tls{nullptr};  ///< null = in the clear; outlives the listener
  };

  explicit Listener(Service service);

  /// Errors: io (the port is taken), invalid_argument (address, certificate).
  Result<void> open(const Place& place);
  /// Ends all connections, too.
  void close();
  std::uint16_t port() const { return port_; }

 private:
  void accept();
  void watch_certificate();
  std::string certificate_times() const;

  std::shared_ptr<Service> service_;
  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer rest_, renewal_;
  Place place_;
  std::string certificate_;  ///< when its files were changed
  std::uint16_t port_{0};
};

}  // namespace warren::http

#pragma once
// A port that serves HTTP. It accepts connections (connection.h) and closes them.

#include <memory>
#include <string>

#include "base/net/listener.h"
#include "base/result.h"
#include "node/http/server/connection.h"

namespace warren::http {

/// Owner: the loop's thread. Order: open() once, close() once.
class Listener {
 public:
  struct Place {
    std::string address;  ///< "" = all interfaces
    std::uint16_t port{0};
    const config::TlsSettings* tls{nullptr};  ///< null = in the clear
  };

  explicit Listener(Service service);

  /// Errors: io (the port is taken), invalid_argument (address, certificate).
  Result<void> open(const Place& place);
  /// Ends all connections too, but lets them finish the answers that the node owes.
  void close();
  std::uint16_t port() const { return port_.port(); }

 private:
  std::shared_ptr<Service> service_;
  net::Listener port_;
};

}  // namespace warren::http

#pragma once
// The sender's end of the Lifeline of a stream that has no direct connection. gRPC's own connection
// cannot serve, because a running process closes it too. Private to cluster/transport.
//
// The connection carries no byte, so a filter that admits only gRPC has nothing to object to. The
// peer recognises it by its source port, which the authenticated stream announces.

#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <string>

namespace warren::transport {

/// Owner: an EndEvidence. No method blocks. After a failure, the peer merely lacks the evidence.
class IdleConnection {
 public:
  /// Reserves a source port for a connection to this numeric address.
  IdleConnection(const std::string& address, std::uint16_t port);
  ~IdleConnection();
  IdleConnection(const IdleConnection&) = delete;
  IdleConnection& operator=(const IdleConnection&) = delete;

  /// Returns 0 if no port could be reserved.
  std::uint16_t source_port() const { return source_port_; }
  void connect() const;

 private:
  boost::asio::ip::tcp::endpoint target_;
  int descriptor_{-1};
  std::uint16_t source_port_{0};
};

}  // namespace warren::transport

#pragma once
// The type of all sockets on an event loop.

#include <sys/socket.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

namespace warren::net {

using Executor = boost::asio::io_context::executor_type;
using Socket = boost::asio::basic_stream_socket<boost::asio::ip::tcp, Executor>;

/// Gives a descriptor to a socket or an acceptor. If the result is false, the caller still owns it.
template <class Owner>
bool adopt(Owner& owner, int fd) {
  using boost::asio::ip::tcp;
  int family = AF_INET;
  socklen_t size = sizeof family;
  ::getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &size);
  boost::system::error_code failed;
  owner.assign(family == AF_INET6 ? tcp::v6() : tcp::v4(), fd, failed);
  return !failed;
}

}  // namespace warren::net

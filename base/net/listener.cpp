#include "base/net/listener.h"

#include <unistd.h>

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>

#include "base/net/listening_socket.h"

namespace warren::net {

using boost::system::error_code;

struct Listener::State : std::enable_shared_from_this<State> {
  State(boost::asio::io_context& io, OnAccept accepted)
      : acceptor(io), rest(io), on_accept(std::move(accepted)) {}

  void wait() {
    acceptor.async_wait(Socket::wait_read,
                        [self = shared_from_this()](error_code) { self->accept(); });
  }

  void accept() {
    if (!acceptor.is_open()) return;
    const bool goes_on = accept_some(acceptor.native_handle(), [this](int fd) { return take(fd); });
    if (!acceptor.is_open()) return;
    if (goes_on) return wait();
    rest.expires_after(std::chrono::milliseconds(kAcceptRestMs));
    rest.async_wait([self = shared_from_this()](error_code) { self->accept(); });
  }

  bool take(int fd) {
    Socket socket(acceptor.get_executor());
    if (!adopt(socket, fd)) {
      ::close(fd);
      return false;
    }
    error_code ignored;
    socket.non_blocking(true, ignored);
    return on_accept(std::move(socket)) && acceptor.is_open();
  }

  boost::asio::basic_socket_acceptor<boost::asio::ip::tcp, Executor> acceptor;
  boost::asio::steady_timer rest;
  const OnAccept on_accept;
};

Result<void> Listener::open(boost::asio::io_context& io, const std::string& address,
                            std::uint16_t port, int backlog, OnAccept on_accept) {
  const auto listening = listen_on(address, port, backlog);
  if (!listening) return listening.error();
  auto state = std::make_shared<State>(io, std::move(on_accept));
  if (!adopt(state->acceptor, listening->fd)) {
    ::close(listening->fd);
    return make_error(Errc::io, "the event loop cannot watch the socket");
  }
  port_ = listening->port;
  state_ = std::move(state);
  state_->wait();
  return {};
}

void Listener::close() {
  error_code ignored;
  if (const auto state = std::exchange(state_, nullptr)) state->acceptor.close(ignored);
}

}  // namespace warren::net

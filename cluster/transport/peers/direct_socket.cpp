#include "cluster/transport/peers/direct_socket.h"

#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

#include "base/net/socket_input.h"
#include "base/net/threads/io_threads.h"
#include "cluster/transport/sockets/send_backlog.h"

namespace warren::transport {
namespace {

Error last_socket_error() {
  return make_error(Errc::unavailable, std::generic_category().message(errno));
}

/// Works like send(): writes as much of `message`, from `offset` on, as the socket accepts.
ssize_t send_from(int fd, const Rope& message, std::size_t offset) {
  std::array<iovec, 64> pieces;
  msghdr head{};
  head.msg_iov = pieces.data();
  message.each(offset, [&](std::string_view piece) {
    pieces[head.msg_iovlen++] = {const_cast<char*>(piece.data()), piece.size()};
    return head.msg_iovlen < pieces.size();
  });
  return ::sendmsg(fd, &head, MSG_DONTWAIT | MSG_NOSIGNAL);
}

}  // namespace

void DirectSocket::establish(std::shared_ptr<net::TlsFilter> tls,
                             std::unique_ptr<StreamCodec> codec) {
  tls_ = std::move(tls);
  net::IoThreads* threads = net::IoThreads::of(socket_.get_executor().context());
  if (threads == nullptr || !socket_.is_open()) return;
  threaded_ =
      std::make_unique<net::ThreadedSocket>(*threads, socket_, std::move(tls_), std::move(codec));
  threaded_->serve_first();
  threaded_->keep_connection_at_close();
}

void DirectSocket::close() {
  boost::system::error_code ignored;
  // Asio's close() would leave a descriptor that has a duplicate in the epoll set.
  if (socket_.is_open()) ::close(socket_.release(ignored));
  threaded_.reset();
}

Result<> DirectSocket::begin_write(Rope& message) {
  sent_ = 0;
  if (!tls_) {
    std::swap(outgoing_, message);
    return {};
  }
  // All writes use the same memory for their ciphertext, so that it stays in the processor's cache.
  outgoing_.text().swap(tls_->outgoing());
  const bool is_encrypted = tls_->encrypt(message);
  outgoing_.text().swap(tls_->outgoing());
  message.clear();
  if (!is_encrypted) return make_error(Errc::unavailable, "TLS: a record cannot be encrypted");
  return {};
}

Result<bool> DirectSocket::flush() {
  while (sent_ < outgoing_.size()) {
    const ssize_t count = send_from(socket_.native_handle(), outgoing_, sent_);
    if (count >= 0)
      sent_ += static_cast<std::size_t>(count);
    else if (errno == EAGAIN)
      return false;
    else if (errno != EINTR)
      return last_socket_error();
  }
  outgoing_.clear();
  return true;
}

void DirectSocket::limit_backlog(int bytes) { hold_back(descriptor(), bytes); }

Result<> DirectSocket::read(std::size_t most, std::vector<char>& buffer, LaneReader& reader,
                            std::vector<LaneFrame>& frames) {
  net::SocketInput input(socket_.native_handle(), most);
  if (!tls_) buffer.resize(most);
  const auto decrypt = [&](std::span<char> into) { return tls_->read(input, into); };
  Result<> decoded = tls_ ? reader.read_from(decrypt, frames)
                          : reader.feed({buffer.data(), input.read(buffer)}, frames);
  // The last frames are delivered first. The next read finds the end again.
  if (input.received() == 0 && input.end()) return *input.end();
  has_received_ |= input.received() != 0;
  return decoded;
}

Result<std::vector<InputChunk>> DirectSocket::read_chunks() {
  auto chunks = threaded_->read();
  if (chunks && !chunks->empty()) has_received_ = true;
  return chunks;
}

void DirectSocket::when_writable(std::function<void()> then) {
  if (threaded_) return threaded_->when_sent(std::move(then));
  wait(net::Socket::wait_write, std::move(then));
}

void DirectSocket::when_readable(std::function<void()> then) {
  constexpr std::size_t kReadBytes = 256u << 10;
  if (threaded_) return threaded_->when_readable(kReadBytes, std::move(then));
  wait(net::Socket::wait_read, std::move(then));
}

void DirectSocket::wait(net::Socket::wait_type event, std::function<void()> then) {
  socket_.async_wait(event, [then = std::move(then)](boost::system::error_code closed) {
    if (!closed) then();
  });
}

}  // namespace warren::transport

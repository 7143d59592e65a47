#include "cluster/transport/peers/direct_socket.h"

#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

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

/// Gives the text that `ciphertext` completes to `take`, a record's size at a time.
Result<> decrypt_records(net::TlsFilter& tls, std::string_view ciphertext,
                         const DirectSocket::TakeText& take) {
  std::array<char, net::TlsFilter::kRecordMax> text;
  for (;;) {
    const auto size = tls.read(ciphertext, text);
    if (!size) return size.error();
    if (*size == 0) return {};
    if (auto taken = take(std::string_view(text.data(), *size)); !taken) return taken;
  }
}

}  // namespace

void DirectSocket::establish(std::shared_ptr<net::TlsFilter> tls,
                             std::unique_ptr<StreamCodec> codec) {
  tls_ = std::move(tls);
  net::IoThreads* threads = net::IoThreads::of(socket_.get_executor().context());
  if (threads == nullptr || !socket_.is_open()) return;
  threaded_ =
      std::make_unique<net::ThreadedSocket>(*threads, socket_, std::move(tls_), std::move(codec));
  threaded_->keep_connection_at_close();
}

void DirectSocket::close() {
  boost::system::error_code ignored;
  // Asio's close() would leave a descriptor that has a duplicate in the epoll set.
  if (socket_.is_open()) ::close(socket_.release(ignored));
  threaded_.reset();
}

Result<> DirectSocket::begin_write(Rope& message) {
  std::swap(outgoing_, message);
  sent_ = 0;
  if (tls_ && !tls_->encrypt(outgoing_))
    return make_error(Errc::unavailable, "TLS: a record cannot be encrypted");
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

Result<> DirectSocket::read(std::span<char> buffer, const TakeText& take) {
  const ssize_t count = ::recv(socket_.native_handle(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return {};
  if (count < 0) return last_socket_error();
  if (count == 0) return make_error(Errc::unavailable, "its connection ended");
  has_received_ = true;
  const std::string_view bytes(buffer.data(), static_cast<std::size_t>(count));
  return tls_ ? decrypt_records(*tls_, bytes, take) : take(bytes);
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

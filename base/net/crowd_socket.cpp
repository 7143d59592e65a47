#include "base/net/crowd_socket.h"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/posix/basic_stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/net/socket_round.h"

namespace warren::net {

/// The epoll set of one loop. It is open only while it has members.
class CrowdSocket::Crowd final : public boost::asio::io_context::service {
 public:
  static inline boost::asio::io_context::id id;
  explicit Crowd(boost::asio::io_context& loop) : service(loop), set_(loop) {}

  bool add(CrowdSocket& socket, int descriptor) {
    if (!set_.is_open() && !open()) return false;
    epoll_event event{EPOLLONESHOT, {&socket}};
    if (::epoll_ctl(set_.native_handle(), EPOLL_CTL_ADD, descriptor, &event) != 0) return false;
    ++members_;
    if (!has_next_round_) await_round();
    return true;
  }

  void arm(CrowdSocket& socket) {
    epoll_event event{socket.armed_events_ | EPOLLONESHOT, {&socket}};
    const int result = ::epoll_ctl(set_.native_handle(), EPOLL_CTL_MOD, socket.descriptor_, &event);
    WARREN_ASSERT(result == 0);
  }

  void remove(const CrowdSocket& socket) {
    // A child process may hold a copy of the descriptor, which would keep it in the set.
    ::epoll_ctl(set_.native_handle(), EPOLL_CTL_DEL, socket.descriptor_, nullptr);
    for (epoll_event& event : ready_)
      if (event.data.ptr == &socket) event.data.ptr = nullptr;
    boost::system::error_code ignored;
    if (--members_ == 0) set_.close(ignored);
  }

 private:
  using Descriptor = boost::asio::posix::basic_stream_descriptor<Executor>;

  bool open() {
    const int descriptor = ::epoll_create1(EPOLL_CLOEXEC);
    if (descriptor < 0) return false;
    boost::system::error_code failed;
    set_.assign(descriptor, failed);
    if (failed) ::close(descriptor);
    return !failed;
  }

  /// Order: the work that the callbacks have posted runs before the next round. The broker thus
  /// answers a connection's input before it sees more of it, or its end.
  void await_round() {
    has_next_round_ = members_ != 0;
    if (!has_next_round_) return;
    if (!ready_.empty()) return boost::asio::post(get_io_context(), [this] { run_round(); });
    set_.async_wait(Descriptor::wait_read, [this](boost::system::error_code) { run_round(); });
  }

  void run_round() {
    if (ready_.empty() && members_ != 0) {
      const int count =
          ::epoll_wait(set_.native_handle(), events_.data(), static_cast<int>(events_.size()), 0);
      ready_ = std::span(events_).first(static_cast<std::size_t>(std::max(count, 0)));
    }
    for (SocketRound round; !ready_.empty() && round.has_room(); round.count_socket()) {
      serve(ready_.front());
      ready_ = ready_.subspan(1);
    }
    await_round();
  }

  /// If a callback destroys the socket, remove() clears the pointer in `event`.
  static void serve(const epoll_event& event) {
    auto* socket = static_cast<CrowdSocket*>(event.data.ptr);
    if (socket == nullptr) return;
    const auto has = [&event](std::uint32_t wanted) {
      return event.data.ptr != nullptr && (event.events & (wanted | EPOLLERR | EPOLLHUP)) != 0;
    };
    socket->armed_events_ = 0;
    if (has(EPOLLOUT) && socket->on_writable_) std::exchange(socket->on_writable_, nullptr)();
    if (has(EPOLLIN) && socket->on_readable_) std::exchange(socket->on_readable_, nullptr)();
    if (event.data.ptr != nullptr) socket->arm();
  }

  void shutdown() override {}

  Descriptor set_;
  std::size_t members_{0};
  bool has_next_round_{false};  ///< also true during a round
  std::array<epoll_event, SocketRound::kSocketsMax> events_{};
  std::span<epoll_event> ready_;  ///< the part of `events_` that has not been served
};

std::unique_ptr<CrowdSocket> CrowdSocket::take(Socket& socket) {
  auto& crowd = boost::asio::use_service<Crowd>(socket.get_executor().context());
  std::unique_ptr<CrowdSocket> taken(new CrowdSocket(crowd));
  if (!crowd.add(*taken, socket.native_handle())) return nullptr;
  taken->descriptor_ = socket.release();
  return taken;
}

CrowdSocket::~CrowdSocket() {
  if (descriptor_ < 0) return;
  crowd_.remove(*this);
  ::shutdown(descriptor_, SHUT_RDWR);
  ::close(descriptor_);
}

void CrowdSocket::when_readable(std::function<void()> then) {
  on_readable_ = std::move(then);
  arm();
}

void CrowdSocket::when_writable(std::function<void()> then) {
  on_writable_ = std::move(then);
  arm();
}

void CrowdSocket::arm() {
  const std::uint32_t events =
      (on_readable_ ? std::uint32_t{EPOLLIN} : 0) | (on_writable_ ? std::uint32_t{EPOLLOUT} : 0);
  if (std::exchange(armed_events_, events) != events) crowd_.arm(*this);
}

}  // namespace warren::net

#include "base/net/threads/io_thread.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <ctime>
#include <system_error>
#include <utility>

#include "base/plumbing/signal_mask.h"

namespace warren::net {

namespace {

constexpr int kEventsPerPoll = 256;
/// In a long round, the loop receives the news after this many bytes.
constexpr std::size_t kBytesPerNotice = 512 << 10;

Error system_failure(const std::string& what) {
  return make_error(Errc::io, what + ": " + std::generic_category().message(errno));
}

}  // namespace

Result<> IoThread::start(const std::string& name) {
  epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  wake_event_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  // Each write is an edge, so the counter never has to be read.
  epoll_event event{EPOLLIN | EPOLLET, {nullptr}};
  if (epoll_ < 0 || wake_event_ < 0 || ::epoll_ctl(epoll_, EPOLL_CTL_ADD, wake_event_, &event) != 0)
    return system_failure("cannot start an I/O thread");
  try {
    thread_ = std::thread([this] { run(); });
  } catch (const std::system_error& error) {
    return make_error(Errc::io, "cannot start an I/O thread: " + error.code().message());
  }
  ::pthread_setname_np(thread_.native_handle(), name.c_str());
  return {};
}

IoThread::~IoThread() {
  if (thread_.joinable()) {
    send_notices();
    is_stopping_ = true;
    wake();
    thread_.join();
  }
  if (epoll_ >= 0) ::close(epoll_);
  if (wake_event_ >= 0) ::close(wake_event_);
}

void IoThread::send_notices() {
  if (mailbox_.put(unsent_notices_)) wake();
}

void IoThread::wake() const { ::eventfd_write(wake_event_, 1); }

double IoThread::cpu_seconds() {
  clockid_t clock{};
  timespec used{};
  if (::pthread_getcpuclockid(thread_.native_handle(), &clock) == 0) ::clock_gettime(clock, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

void IoThread::run() {
  block_signals_from_outside();
  for (bool is_last = false; !is_last;) {
    poll(scheduled_.empty() && mailbox_.try_sleep());
    is_last = is_stopping_;
    take_notices();
    run_round();
  }
}

void IoThread::poll(bool may_sleep) {
  std::array<epoll_event, kEventsPerPoll> events;
  const int count = ::epoll_wait(epoll_, events.data(), kEventsPerPoll, may_sleep ? -1 : 0);
  if (count <= 0) return;
  for (const epoll_event& event : std::span(events).first(static_cast<std::size_t>(count))) {
    auto* connection = static_cast<Connection*>(event.data.ptr);
    if (connection == nullptr) continue;
    connection->pump->note_events(event.events);
    schedule(*connection);
  }
}

void IoThread::take_notices() {
  mailbox_.take(notices_);
  for (const std::shared_ptr<SocketPump>& pump : notices_) {
    pump->exchange.is_posted_to_thread = false;
    if (pump->is_closed()) continue;
    Connection& connection = connections_[pump.get()];
    if (!connection.pump) {
      connection.pump = pump;
      epoll_event event{EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLPRI | EPOLLET, {&connection}};
      if (::epoll_ctl(epoll_, EPOLL_CTL_ADD, pump->descriptor(), &event) != 0)
        pump->fail(system_failure("cannot watch the socket"));
    }
    schedule(connection);
  }
  notices_.clear();
}

void IoThread::schedule(Connection& connection) {
  if (!std::exchange(connection.is_scheduled, true)) scheduled_.push_back(&connection);
}

void IoThread::run_round() {
  round_.swap(scheduled_);
  std::size_t bytes = 0;
  for (Connection* connection : round_) {
    connection->is_scheduled = false;
    SocketPump& pump = *connection->pump;
    const SocketPump::Outcome outcome = pump.step();
    if (outcome.is_closed) {
      // A child process may hold a copy of the descriptor, which would keep it in the epoll set.
      ::epoll_ctl(epoll_, EPOLL_CTL_DEL, pump.descriptor(), nullptr);
      pump.close();
      connections_.erase(&pump);
      continue;
    }
    if (outcome.has_more) schedule(*connection);
    if (outcome.has_news && !pump.exchange.is_posted_to_loop.exchange(true))
      news_.push_back(connection->pump);
    bytes += outcome.bytes;
    if (bytes < kBytesPerNotice) continue;
    bytes = 0;
    tell_loop_(news_);
  }
  round_.clear();
  tell_loop_(news_);
}

}  // namespace warren::net

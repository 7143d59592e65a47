#include "base/net/threads/io_threads.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <string>
#include <utility>

#include "base/net/socket_round.h"
#include "base/net/threads/io_thread.h"

namespace warren::net {

IoThreads::IoThreads(boost::asio::io_context& loop) : service(loop) {}

IoThreads::~IoThreads() = default;

Result<> IoThreads::start(boost::asio::io_context& loop, std::size_t count) {
  auto& self = boost::asio::use_service<IoThreads>(loop);
  for (; count > 0; --count) {
    auto thread = std::make_unique<IoThread>([&self](auto& news) { self.tell_loop(news); });
    if (auto started = thread->start("io-" + std::to_string(self.threads_.size())); !started)
      return started;
    self.threads_.push_back(std::move(thread));
  }
  return {};
}

IoThreads* IoThreads::of(boost::asio::io_context& loop) {
  auto& self = boost::asio::use_service<IoThreads>(loop);
  return self.threads_.empty() ? nullptr : &self;
}

std::vector<IoThreads::Usage> IoThreads::usage() const {
  std::vector<Usage> all;
  all.reserve(threads_.size());
  for (const auto& thread : threads_)
    all.push_back(
        {thread->sockets().size(), thread->buffers().waiting_bytes, thread->cpu_seconds()});
  return all;
}

IoThread& IoThreads::least_used() const {
  return **std::min_element(threads_.begin(), threads_.end(), [](const auto& a, const auto& b) {
    return a->sockets().size() < b->sockets().size();
  });
}

/// The notices of one handler travel together, so each thread is woken at most once for them.
void IoThreads::notify_thread(IoThread& thread, const std::shared_ptr<SocketPump>& pump) {
  if (pump->exchange.is_posted_to_thread.exchange(true)) return;
  thread.add_notice(pump);
  if (!std::exchange(will_send_notices_, true))
    boost::asio::post(get_io_context(), [this] { send_notices(); });
}

void IoThreads::send_notices() {
  will_send_notices_ = false;
  for (const auto& thread : threads_) thread->send_notices();
}

void IoThreads::notify_owner(const std::shared_ptr<SocketPump>& pump) {
  if (pump->exchange.is_posted_to_loop.exchange(true)) return;
  IoThread::Batch news{pump};
  tell_loop(news);
}

void IoThreads::end_write(const std::shared_ptr<SocketPump>& pump) {
  for (const auto& reader : write_priority_.end_write(pump)) notify_owner(reader);
}

void IoThreads::tell_loop(IoThread::Batch& news) {
  if (mailbox_.put(news)) post_dispatch();
}

void IoThreads::post_dispatch() {
  boost::asio::post(get_io_context(), [this] { dispatch(); });
}

/// Order: the work that the callbacks post runs before the next dispatch. The broker thus answers a
/// connection's input before it sees more of it, or its end.
void IoThreads::dispatch() {
  // The end of a connection only joins a line, so many more of them fit into a round.
  constexpr std::size_t kEndsAtOnce = 1'024;
  send_notices();
  const auto known = static_cast<std::ptrdiff_t>(ready_.size());
  mailbox_.take(ready_);
  if (ready_.empty() && mailbox_.try_sleep()) return;
  if (ready_.size() > SocketRound::kSocketsMin)
    for (auto at = ready_.begin() + known; at != ready_.end(); ++at)
      if ((*at)->exchange.is_served_first) std::rotate(ready_.begin(), at, at + 1);
  // The round begins after the other nodes, so that they cannot use up the time of the clients.
  for (; !ready_.empty() && ready_.front()->exchange.is_served_first; ready_.pop_front())
    ThreadedSocket::dispatch(*ready_.front());
  SocketRound round;
  for (std::size_t ended = 0; !ready_.empty() && round.has_room() && ended < kEndsAtOnce;) {
    if (ThreadedSocket::dispatch(*ready_.front()))
      ++ended;
    else
      round.count_socket();
    ready_.pop_front();
  }
  post_dispatch();
}

void IoThreads::shutdown() {
  for (const auto& thread : threads_)
    while (!thread->sockets().empty()) (*thread->sockets().begin())->close();
  threads_.clear();
}

}  // namespace warren::net

#pragma once
// The I/O threads of an event loop. They are a service of its io_context, so they outlive every
// socket and handler of that loop.

#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

#include "base/net/threads/mailbox.h"
#include "base/net/threads/write_priority.h"
#include "base/result.h"

namespace warren::net {

class IoThread;
class SocketPump;

/// Owner: the io_context. All methods are called on its thread.
class IoThreads final : public boost::asio::io_context::service {
 public:
  struct Usage {
    std::size_t connections{0};
    std::size_t input_bytes{0};  ///< read, and not yet taken by the loop
    double cpu_seconds{0};
  };

  /// Adds `count` threads to the loop. Errors: io; the threads that have started remain in use.
  static Result<> start(boost::asio::io_context& loop, std::size_t count);
  /// Returns null if the loop has no threads, and does its I/O itself.
  static IoThreads* of(boost::asio::io_context& loop);
  /// Returns one entry for each thread.
  std::vector<Usage> usage() const;

  // Asio needs these.
  static inline boost::asio::io_context::id id;
  explicit IoThreads(boost::asio::io_context& loop);
  ~IoThreads() override;

 private:
  friend class ThreadedSocket;

  IoThread& least_used() const;
  void notify_thread(IoThread& thread, const std::shared_ptr<SocketPump>& pump);
  void notify_owner(const std::shared_ptr<SocketPump>& pump);
  void end_write(const std::shared_ptr<SocketPump>& pump);
  void send_notices();
  /// This method and the next may be called on any thread.
  void tell_loop(std::vector<std::shared_ptr<SocketPump>>& news);
  void post_dispatch();
  void dispatch();
  void shutdown() override;

  Mailbox<std::shared_ptr<SocketPump>> mailbox_;
  std::deque<std::shared_ptr<SocketPump>> ready_;  // taken from the mailbox
  std::vector<std::unique_ptr<IoThread>> threads_;
  bool will_send_notices_{false};
  WritePriority<std::shared_ptr<SocketPump>> write_priority_;
};

}  // namespace warren::net

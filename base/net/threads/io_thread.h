#pragma once
// One I/O thread. It waits for its sockets and its mailbox, and gives each connection that has work
// one step in a round. Private to this folder.

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/net/threads/mailbox.h"
#include "base/net/threads/socket_pump.h"

namespace warren::net {

/// Owner: IoThreads. The public methods are called on the event loop.
class IoThread {
 public:
  using Batch = std::vector<std::shared_ptr<SocketPump>>;

  /// The thread calls `tell_loop` with the connections that have news. It must empty the batch.
  explicit IoThread(std::function<void(Batch&)> tell_loop) : tell_loop_(std::move(tell_loop)) {}
  /// Waits until the thread has handled all notices. Requires: all sockets have been closed.
  ~IoThread();
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;

  /// Errors: io, if the system has no descriptor or thread left.
  Result<> start(const std::string& name);
  /// Asks for a step of the connection after the next send_notices().
  void add_notice(const std::shared_ptr<SocketPump>& pump) { unsent_notices_.push_back(pump); }
  void send_notices();
  std::unordered_set<ThreadedSocket*>& sockets() { return sockets_; }
  ReadBuffers& buffers() { return buffers_; }
  double cpu_seconds();

 private:
  struct Connection {
    std::shared_ptr<SocketPump> pump;
    bool is_scheduled{false};
  };

  void wake() const;
  void run();
  void poll(bool may_sleep);
  void take_notices();
  void schedule(Connection& connection);
  void run_round();

  // Only the loop uses these.
  std::unordered_set<ThreadedSocket*> sockets_;
  Batch unsent_notices_;
  std::thread thread_;

  const std::function<void(Batch&)> tell_loop_;
  int epoll_{-1}, wake_event_{-1};
  Mailbox<std::shared_ptr<SocketPump>> mailbox_;
  std::atomic<bool> is_stopping_{false};
  ReadBuffers buffers_;

  // Only the thread uses these.
  std::unordered_map<SocketPump*, Connection> connections_;
  std::vector<Connection*> scheduled_, round_;
  Batch notices_, news_;
};

}  // namespace warren::net

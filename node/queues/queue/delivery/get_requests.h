#pragma once
// Answers the basic.get requests of a queue in their order. A request waits while its message is
// being read or committed. Pure. Owner: the queue's Dispatcher.

#include <functional>
#include <list>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Dispatcher;

class GetRequests {
 public:
  struct Request {
    HolderId holder;
    bool no_ack;
    std::function<void(const GetResult&)> done;
    bool has_checked_length{false};
  };

  explicit GetRequests(Dispatcher& queue) : queue_(queue) {}

  bool empty() const { return waiting_.empty(); }
  const std::list<Request>& waiting() const { return waiting_; }
  /// The request may be answered within this call.
  void add(Request get);
  /// Answers requests until one has to wait.
  void serve();
  /// Drops the requests of the holders in [first, end) without an answer.
  void forget(HolderId first, HolderId end);
  /// Removes all requests. The caller has to answer them.
  std::list<Request> take_all();

 private:
  bool try_answer(Request& get);

  Dispatcher& queue_;
  std::list<Request> waiting_;
};

}  // namespace warren::broker

#pragma once
// Messages without confirms that matched no queue while this node could not ask the cluster for
// newer bindings. They are routed once more when the node has caught up. Pure.

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "base/clock.h"
#include "node/message/message.h"

namespace warren::broker {

class Broker;
class UnconfirmedPublishes;

/// Owner: UnconfirmedPublishes.
class UnroutedMessages {
 public:
  UnroutedMessages(Broker& broker, UnconfirmedPublishes& watcher)
      : broker_(broker), watcher_(watcher) {}

  /// Keeps a copy of the message. Returns false if there is no room for it.
  bool add(const std::string& vhost, std::uint64_t client, MessageView message);
  /// Asks the cluster for its changes, or routes some of the messages. Call it in each turn.
  void go_on();
  std::uint64_t count() const { return entries_.size(); }
  std::uint64_t bytes() const { return bytes_; }

 private:
  struct Entry {
    std::string vhost;
    std::uint64_t client{0};
    BlockRef record;
    std::uint64_t bytes{0};
  };

  void catch_up();
  /// Returns the number of queues that the message went to.
  std::size_t route(const Entry& entry);

  Broker& broker_;
  UnconfirmedPublishes& watcher_;
  std::deque<Entry> entries_;
  std::uint64_t bytes_{0};
  std::uint64_t routable_{0};  // the first entries, which are older than a successful catch-up
  Millis ask_at_{0};
  std::shared_ptr<char> question_;  // set while a catch-up is open
};

}  // namespace warren::broker

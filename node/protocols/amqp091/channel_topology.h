#pragma once
// What a channel does to exchanges, queues and bindings: checks, then a command to the catalogue.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "node/protocols/amqp091/channel_calls.h"

namespace warren::broker {

/// Owner: its channel.
class ChannelTopology {
 public:
  explicit ChannelTopology(ChannelCalls& channel) : channel_(channel) {}

  void on_exchange_declare(std::string_view arguments);
  void on_exchange_delete(std::string_view arguments);
  void on_exchange_bind(amqp::MethodId id, std::string_view arguments);
  void on_queue_declare(std::string_view arguments, int tried = 0);
  void on_queue_bind(amqp::MethodId id, std::string_view arguments);
  void on_queue_purge(std::string_view arguments);
  void on_queue_delete(std::string_view arguments);

  /// "" becomes the queue declared last. False after an error was raised.
  bool resolve_name(std::string& name, amqp::MethodId id);
  /// The queue of that name; null after an error was raised.
  std::shared_ptr<QueueEndpoint> named_queue(std::string_view name, amqp::MethodId id);
  /// Raises what a queue's answer says (QUE-04, CNS-09).
  void queue_error(QueueError refused, const metadata::QueueDef& def, amqp::MethodId id);

 private:
  void declare_reply_queue(const std::string& name, bool no_wait);
  /// `made`: by this call; it is empty as long as nobody has served it.
  void reply_declare(const std::string& name, bool no_wait, bool made = false,
                     std::function<void()> again = {}, bool may_wait = false);
  void bind(metadata::BindingDef def, bool remove, amqp::MethodId id, bool no_wait);

  ChannelCalls& channel_;
  std::string last_queue_;
};

}  // namespace warren::broker

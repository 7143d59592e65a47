#pragma once
// The channel methods for exchanges, queues and bindings. Each is checked and then proposed as a
// catalogue command.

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

  /// Replaces an empty name with the last declared queue. Returns false after raising an error.
  bool resolve_name(std::string& name, amqp::MethodId id);
  /// The queue of that name; null after an error was raised.
  std::shared_ptr<QueueEndpoint> named_queue(std::string_view name, amqp::MethodId id);
  /// Raises the channel error that corresponds to a queue's refusal.
  void queue_error(QueueError refused, const metadata::QueueDef& def, amqp::MethodId id);

 private:
  void declare_reply_queue(const std::string& name, bool no_wait);
  /// `made` says that this call created the queue, which is then empty until it is served.
  void reply_declare(const std::string& name, bool no_wait, bool made = false,
                     std::function<void()> again = {}, bool may_wait = false);
  void bind(metadata::BindingDef def, bool remove, amqp::MethodId id, bool no_wait);

  ChannelCalls& channel_;
  std::string last_queue_;
};

}  // namespace warren::broker

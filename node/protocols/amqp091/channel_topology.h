#pragma once
// The methods of a channel that concern exchanges, queues and bindings, as calls of the Topology.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "node/clients/topology.h"
#include "node/protocols/amqp091/channel_calls.h"

namespace warren::broker {

/// Owner: its channel.
class ChannelTopology {
 public:
  explicit ChannelTopology(ChannelCalls& channel) : channel_(channel), topology_(channel) {}

  void on_exchange_declare(std::string_view arguments);
  void on_exchange_delete(std::string_view arguments);
  void on_exchange_bind(amqp::MethodId id, std::string_view arguments);
  void on_queue_declare() { declare_queue(channel_.keep_call(), 0); }
  void on_queue_bind(amqp::MethodId id, std::string_view arguments);
  void on_queue_purge(std::string_view arguments);
  void on_queue_delete(std::string_view arguments);

  /// Replaces an empty name with the last declared queue. Returns false after raising an error.
  bool resolve_name(std::string& name, amqp::MethodId id);
  /// Whether a method with `nowait` is under way.
  bool has_unawaited() const { return has_unawaited_; }

 private:
  Operation begin_operation(bool no_wait);
  /// Later frames wait for the answer. An error closes the channel, and a value goes to `then`.
  template <class T, class Then>
  Topology::Done<T> answer(amqp::MethodId id, Then then);
  void declare_reply_queue(const std::string& name, bool no_wait);
  void declare_queue(const ChannelCalls::KeptCall& call, int tried);
  /// `made` says that this call created the queue, which is then empty until it is served.
  void reply_declare(const ChannelCalls::KeptCall& call, const std::string& name, bool no_wait,
                     bool made = false, std::function<void()> again = {}, bool may_wait = false);
  void bind(const metadata::BindingDef& def, bool remove, amqp::MethodId id, bool no_wait);

  ChannelCalls& channel_;
  Topology topology_;
  std::string last_queue_;
  bool has_unawaited_{false};
};

}  // namespace warren::broker

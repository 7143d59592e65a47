#pragma once
// One AMQP channel. It dispatches each method to the part that handles it, and answers its
// session's requests.

#include <string>
#include <string_view>

#include "node/protocols/amqp091/channel_calls.h"
#include "node/protocols/amqp091/channel_deliveries.h"
#include "node/protocols/amqp091/channel_publisher.h"
#include "node/protocols/amqp091/channel_topology.h"
#include "node/wire/amqp091/connection.h"

namespace warren::broker {

/// Owner: its session's thread.
class Channel final : public amqp::ChannelHandler {
 public:
  Channel(Session& session, std::uint16_t number);
  ~Channel() override;

  // ---- amqp::ChannelHandler ----
  void on_method(amqp::MethodId id, std::string_view arguments) override;
  void on_publish(std::string_view arguments) override { publisher_.on_publish(arguments); }
  void on_content_header(std::uint64_t body_size, std::string_view props) override {
    publisher_.on_content_header(body_size, props);
  }
  void on_content_body(std::string_view bytes) override { publisher_.on_content_body(bytes); }
  bool busy() const override { return calls_.closed() ? awaits_release_ : calls_.waits(); }
  bool delays_close() const override {
    return topology_.has_unawaited() || calls_.session().debts.has_work();
  }
  bool refuses_commands() const override { return publisher_.transaction().commit().publishing(); }
  void on_turn_end() override;
  bool prepare_close() override;
  void on_closed() override;

  /// Sends the confirms that are due, if any. Called at the end of a turn.
  void flush_confirms();
  Protocol::BodyWindow body_window(std::size_t in_frame) {
    return publisher_.body_window(in_frame);
  }
  void resume_consumers() { deliveries_.subscriptions().resume_consumers(); }
  void check_timeouts(Millis now) {
    confirms().tick();
    deliveries_.check_timeouts(now);
  }
  void recheck_permissions() { deliveries_.subscriptions().recheck_permissions(); }

  TransactionCommit& commit() { return publisher_.transaction().commit(); }
  ChannelConfirms& confirms() { return publisher_.confirms(); }
  ChannelInfo info() const;

 private:
  void make(amqp::MethodId id, std::string_view arguments);
  void on_tx(amqp::MethodId id);
  void on_confirm_select(std::string_view arguments);
  void on_flow(std::string_view arguments);

  ChannelCalls calls_;
  ChannelTopology topology_{calls_};
  ChannelDeliveries deliveries_{calls_, topology_};
  ChannelPublisher publisher_{calls_, deliveries_};
  bool awaits_release_{false};  // it is closed, and its close-ok waits for its debts
};

}  // namespace warren::broker

#pragma once
// The publishing side of a channel. It passes frames to the MessageWriter, and the writer's batches
// to the confirms or to the transaction.

#include <string_view>

#include "node/clients/message_writer.h"
#include "node/protocols/amqp091/channel_calls.h"
#include "node/protocols/amqp091/channel_confirms.h"
#include "node/protocols/amqp091/channel_deliveries.h"
#include "node/protocols/amqp091/channel_transaction.h"
#include "node/protocols/amqp091/content.h"

namespace warren::broker {

/// Owner: its channel.
/// Invariant: no batch that may outlive the channel still names it as its publisher.
class ChannelPublisher final : public BatchPublisher {
 public:
  /// Stands for a content header among the calls that a channel may make again. No method has this
  /// id.
  static constexpr amqp::MethodId kContentHeader = ~amqp::MethodId{0};

  ChannelPublisher(ChannelCalls& channel, ChannelDeliveries& deliveries);

  void on_publish(std::string_view arguments);
  void on_content_header(std::uint64_t body_size, std::string_view props);
  void on_content_header_again(std::string_view props) {
    on_content_header(waiting_body_size_, props);
  }
  /// `in_frame` is the number of bytes that remain of the current body frame.
  Protocol::BodyWindow body_window(std::size_t in_frame);
  void on_content_body(std::string_view bytes);

  /// Sends the complete messages to their queues before a later method is handled.
  void flush_before_method() {
    if (!writer_.writing()) writer_.flush();
  }
  void flush() { writer_.flush(); }
  void select_confirms() {
    confirms_.select();
    writer_.number_messages();
  }
  /// The client has gone, so no reply is sent.
  void abandon();

  ChannelConfirms& confirms() { return confirms_; }
  const ChannelConfirms& confirms() const { return confirms_; }
  ChannelTransaction& transaction() { return transaction_; }
  const ChannelTransaction& transaction() const { return transaction_; }
  /// The memory of the batch that has not been sent to the queues yet.
  std::size_t batch_bytes() const { return writer_.batch_bytes(); }

  // ---- BatchPublisher
  void on_dispatched(const PublishBatchRef& batch) override {
    batch->in_tx ? transaction_.commit().await(batch) : confirms_.await(batch);
  }
  void on_settled(PublishBatch& batch) override {
    batch.in_tx ? transaction_.commit().settled(batch) : confirms_.settled(batch);
  }

 private:
  void refuse(const Error& error, std::uint64_t body_size);
  void finish();
  void return_unroutable(MessageView message);

  ChannelCalls& channel_;
  ChannelConfirms confirms_;
  ChannelTransaction transaction_;
  MessageWriter writer_;
  ContentWriter returns_{channel_};
  std::uint64_t waiting_body_size_{0};  // from a content header that will be processed again
};

}  // namespace warren::broker

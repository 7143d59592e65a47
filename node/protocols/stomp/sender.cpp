#include "node/protocols/stomp/sender.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/clients/gathered_body.h"
#include "node/protocols/stomp/headers.h"

namespace warren::stomp {

Sender::Sender(Connection& connection, broker::Caller& caller, DestinationQueues& queues,
               Consumers& consumers, Receipts& receipts)
    : connection_(connection),
      caller_(caller),
      queues_(queues),
      consumers_(consumers),
      receipts_(receipts),
      writer_(caller, receipts) {
  writer_.number_messages();  // A later frame's receipt covers a message that asked for none.
  writer_.role().watch(consumers.subscriptions());
}

void Sender::begin_keeping() {
  if (!kept_) kept_ = std::make_unique<KeptCommit>(caller_, consumers_.subscriptions(), writer_);
  receipts_.use_commit(kept_->running());
  kept_->begin();
}

void Sender::on_send(bool is_awaited, std::size_t transaction_bytes) {
  transaction_bytes_ = transaction_bytes;
  const Frame& frame = connection_.frame();
  writer_.set_unconfirmed(!is_awaited && !is_keeping() && frame.find("receipt") == nullptr);
  auto destination = destination_of(frame, connection_.options().default_topic_exchange);
  if (!destination) return connection_.refuse(destination.error());
  auto properties = properties_of(frame);
  if (!properties) return connection_.refuse(properties.error());
  destination_ = std::move(*destination);
  properties_ = std::move(*properties);
  if (destination_.kind != Destination::Kind::queue) return resolve_reply_to();
  queues_.declare_shared(destination_.key, [this] { resolve_reply_to(); });
}

bool Sender::waits_before_body(std::function<void()> go_on) {
  const Frame& frame = connection_.frame();
  const auto destination = destination_of(frame, connection_.options().default_topic_exchange);
  if (!destination || frame.find("transaction") != nullptr) return false;
  writer_.set_unconfirmed(frame.find("receipt") == nullptr);
  const Result<void> routed =
      writer_.route(destination->exchange, destination->key, broker::IfUnroutable::drop);
  if (routed || routed.error().code != Errc::exhausted || !caller_.may_retry(routed.error(), {}))
    return false;
  caller_.retry(routed.error(), {}, [go_on = std::move(go_on)](broker::Attempt) { go_on(); });
  return true;
}

void Sender::resolve_reply_to() {
  const auto& reply_to = properties_.reply_to;
  if (!reply_to || !reply_to->starts_with(kTempQueuePrefix)) return publish();
  consumers_.reply_queue(*reply_to, [this](const std::string& queue) {
    properties_.reply_to = queue;
    publish();
  });
}

void Sender::publish(broker::Attempt attempt) {
  const auto again = [this](broker::Attempt next) { publish(next); };
  const std::string_view body = connection_.frame().body();
  Result<void> begun =
      writer_.route(destination_.exchange, destination_.key, broker::IfUnroutable::drop);
  // The receipt of any later frame covers this message too.
  if (begun && writer_.needs_catch_up(attempt, true)) return caller_.catch_up(attempt, again);
  attempt.kept_bytes = std::max(transaction_bytes_, body.size());
  if (begun) begun = writer_.begin(amqp::encode_properties(properties_), body.size());
  if (!begun) {
    if (caller_.may_retry(begun.error(), attempt))
      return caller_.retry(begun.error(), attempt, again);
    return connection_.refuse(refusal_of(final_error(caller_, begun.error(), attempt)));
  }
  const auto finish = [this] {
    if (is_keeping()) {
      kept_->keep(writer_.keep());
    } else {
      writer_.finish();
      receipts_.count_message();
    }
    properties_.headers.reset();
    connection_.complete();
  };
  if (body.size() >= broker::GatheredBody::kLargeBytes &&
      connection_.frame().borrowed_body.empty()) {
    broker::GatheredBody::move_to(writer_, caller_, {body}, finish);
    return;
  }
  if (!body.empty()) writer_.append(body);
  finish();
}

}  // namespace warren::stomp

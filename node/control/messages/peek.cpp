#include "node/control/messages/peek.h"

#include <fmt/format.h>

#include <utility>

#include "node/control/admin_values.h"
#include "node/control/copies/admin_copies.h"
#include "node/message/message.h"
#include "node/message/properties.h"
#include "node/queues/queue/queue.h"
#include "node/queues/stream/stream_start.h"

namespace warren::server {

namespace {

namespace json = boost::json;

constexpr std::int64_t kDeepest = 10'000;  // the walk runs on the broker's thread

/// Shows a message as rows of names and values, with the names and order of RabbitMQ 3.10.8.
void show(transport::CallSink& sink, const broker::Delivery& delivery,
          metadata::CompatLevel level) {
  const auto row = [&](std::string_view key, std::string value) {
    sink.row({{"keys", json::string(key)}, {"values", std::move(value)}});
  };
  const auto add = [&](std::string_view key, const auto& value) {
    if (value) row(key, fmt::format("{}", *value));
  };
  const auto& m = delivery.message;
  const auto properties = amqp::decode_properties(m.props());
  if (properties) {
    add("content_type", properties->content_type);
    add("content_encoding", properties->content_encoding);
    add("delivery_mode", properties->delivery_mode);
    add("priority", properties->priority);
    add("correlation_id", properties->correlation_id);
    add("reply_to", properties->reply_to);
    add("expiration", properties->expiration);
    add("message_id", properties->message_id);
    add("timestamp", properties->timestamp);
    add("type", properties->type);
    add("user_id", properties->user_id);
    add("app_id", properties->app_id);
  }
  row("routing_keys", std::string(m.routing_key()));
  row("exchange", std::string(m.exchange()));
  row("payload (max 64 bytes)", std::string(m.body().substr(0, 64)));
  if (properties && properties->headers)
    for (const auto& field : table_json(*properties->headers)) {
      const json::value& value = field.at(2);
      row("header." + std::string(field.at(0).as_string()),
          value.is_string() ? std::string(value.as_string()) : json::serialize(value));
    }
  const bool counts_apart = level >= metadata::CompatLevel::v4_3;
  if (counts_apart) row("header.x-acquired-count", std::to_string(delivery.delivery_count));
  row("header.x-delivery-count",
      std::to_string(counts_apart ? delivery.failed_count : delivery.delivery_count));
}

/// Retries while the message is being read from disc, until the caller gives up.
void peek_here(Node& node, const std::shared_ptr<transport::CallSink>& sink, metadata::QueueUid uid,
               std::uint64_t position) {
  using broker::Peeked;
  const auto queue = node.app() == nullptr ? nullptr : node.app()->broker().queues().queue(uid);
  if (!queue) return sink->fail(Errc::not_found, "the queue has been deleted");
  Peeked peeked = Peeked::none;
  node.app()->broker().queues().faults().guard(uid, [&] {
    peeked = queue->browser().peek(position, [&](const broker::Delivery& delivery) {
      show(*sink, delivery, queue->def().level);
    });
  });
  if (queue->has_failed())
    return sink->fail(Errc::unavailable, "a fault has taken the queue out of service");
  switch (peeked) {
    case Peeked::none:
      return sink->fail(Errc::not_found, "Target queue does not have a message at that position");
    case Peeked::shown: return sink->done(json::object{});
    case Peeked::reading: break;
  }
  later(node, sink, 5, [&node, sink, uid, position] { peek_here(node, sink, uid, position); });
}

void peek(AdminCall& call) {
  const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr)
    return call.sink->fail(
        Errc::not_found,
        fmt::format("Target queue was not found in virtual host '{}'", call.vhost()));
  if (broker::is_stream(*def))
    return call.sink->fail(Errc::invalid_argument, "Cannot peek into a stream queue");
  const std::int64_t position = call.number("position", 0);
  if (position < 1 || position > kDeepest)
    return call.sink->fail(
        Errc::invalid_argument,
        fmt::format("position value must be a positive integer, at most {}", kDeepest));
  const auto* home = call.broker().catalogue().find_member(
      def->moves() ? call.broker().queues().leader_of(def->uid) : def->home);
  if (home == nullptr || home->name == call.node.settings().node_name)
    return peek_here(call.node, call.sink, def->uid, static_cast<std::uint64_t>(position));
  ask_there(call, home->name, "peek");
}

}  // namespace

void add_peek_methods(AdminTable& table) { table["peek"] = reading(Needs::app_and_vhost, peek); }

}  // namespace warren::server

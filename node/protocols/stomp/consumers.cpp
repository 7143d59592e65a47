#include "node/protocols/stomp/consumers.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "base/plumbing/strings.h"
#include "node/broker/delivery_headers.h"
#include "node/message/conversion.h"
#include "node/protocols/stomp/headers.h"

namespace warren::stomp {
namespace {

/// Separates the consumer tag, the session and the delivery tag in a message id.
constexpr std::string_view kIdSeparator = "@@";

/// A subscription without an id, as STOMP 1.0 allows, is known by its destination.
std::optional<std::string> consumer_tag_of(const Frame& frame) {
  if (const std::string* id = frame.find("id")) return "T_" + *id;
  if (const std::string* destination = frame.find("destination")) return "Q_" + *destination;
  return std::nullopt;
}

/// The name of a subscription in the text of an error.
std::string describe_subscription(std::string_view tag) {
  return in_quotes(
      fmt::format("{}='{}'", tag.starts_with("T_") ? "id" : "destination", tag.substr(2)));
}

Refusal unknown_subscription(const Frame& frame, std::string_view tag) {
  const std::string* id = frame.find("id");
  if (id == nullptr && is_durable_subscription(frame)) return missing_subscription_id();
  if (id != nullptr && id->starts_with(kTempQueuePrefix))
    return {"Invalid id", "UNSUBSCRIBE 'id' may not start with /temp-queue/\n"};
  return {"No subscription found",
          fmt::format("UNSUBSCRIBE must refer to an existing subscription.\n"
                      "Subscription to {} not found.\n",
                      describe_subscription(tag))};
}

}  // namespace

OrRefusal<Consumers::Request> Consumers::read_request() const {
  const Frame& frame = connection_.frame();
  Request request;
  request.tag = consumer_tag_of(frame).value_or("");
  if (const std::string* id = frame.find("id")) {
    if (request.tag.size() > broker::kMaxNameBytes)
      return invalid_header("id", "at most 253 bytes long");
    if (id->starts_with(kTempQueuePrefix))
      return Refusal{"Invalid id", "A subscription's id must not begin with /temp-queue/.\n"};
    request.id = *id;
  }
  if (const std::string* mode = frame.find("ack"); mode != nullptr && *mode != "auto") {
    if (*mode != "client" && *mode != "client-individual")
      return invalid_header("ack", "auto, client or client-individual");
    request.mode = *mode == "client" ? AckMode::cumulative : AckMode::individual;
  }
  request.prefetch = caller_.broker().options().default_prefetch;
  if (const std::string* text = frame.find("prefetch-count")) {
    const auto count = number_from<std::uint64_t>(*text);
    if (!count || *count > UINT16_MAX)
      return invalid_header("prefetch-count", "a number from 0 to 65535");
    request.prefetch = static_cast<std::uint32_t>(*count);
  }
  auto arguments = consumer_arguments_of(frame);
  if (!arguments) return arguments.error();
  request.arguments = std::move(*arguments);
  if (subscriptions_.has(request.tag))
    return Refusal{"Duplicated subscription identifier",
                   fmt::format("A subscription identified by '{}' already exists.", request.tag),
                   true};
  return request;
}

void Consumers::on_subscribe() {
  const auto source =
      destination_of(connection_.frame(), connection_.options().default_topic_exchange);
  if (!source) return connection_.refuse(source.error());
  auto request = read_request();
  if (!request) return connection_.refuse(request.error());
  request->starts_closed = true;
  const auto complete = [this, tag = request->tag] { complete_subscribe(tag); };
  request->queue = source->key;
  if (source->kind == Destination::Kind::existing_queue ||
      source->kind == Destination::Kind::reply_queue)
    return consume(*request, complete);
  if (source->kind == Destination::Kind::queue)
    return queues_.declare_shared(source->key,
                                  [this, asked = *request, complete] { consume(asked, complete); });
  // The consumer comes before the binding, so that a refused consumer leaves no binding.
  queues_.declare_for_subscription(
      *source, [this, asked = *request, from = *source](const std::string& queue) {
        Request own = asked;
        own.queue = queue;
        own.owns_queue = true;
        consume(own, [this, from, queue, tag = own.tag] { bind(from, queue, tag); });
      });
}

void Consumers::bind(const Destination& source, const std::string& queue, const std::string& tag) {
  queues_.bind(source, queue, [this, tag](const std::optional<Refusal>& refusal) {
    if (!refusal) return complete_subscribe(tag);
    const auto refuse = [this, why = *refusal] { queues_.refuse_subscription(why); };
    by_tag_.erase(tag) != 0 ? subscriptions_.cancel(tag, refuse) : refuse();
  });
}

/// The consumer takes its first message when the receipt has been written.
void Consumers::complete_subscribe(const std::string& tag) {
  const auto made = by_tag_.find(tag);
  if (made == by_tag_.end()) return connection_.complete();
  connection_.complete_then([this, tag, holder = made->second->holder()] {
    const auto found = by_tag_.find(tag);
    if (caller_.closed() || found == by_tag_.end() || found->second->holder() != holder) return;
    found->second->credit = Consumer::kNoLimit;
    subscriptions_.resume(*found->second);
  });
}

void Consumers::consume(const Request& request, const std::function<void()>& then,
                        broker::Attempt attempt) {
  broker::ConsumerSpec spec;
  spec.tag = request.tag;
  spec.no_ack = request.mode == AckMode::automatic;
  spec.outlasts_outage = true;
  spec.arguments = request.arguments;
  auto sink = std::make_unique<Consumer>(*this, request);
  if (request.starts_closed) sink->credit = 0;
  const auto done = [this, request, then, attempt,
                     consumer = sink.get()](const Result<void>& result) {
    if (result) {
      queues_.on_consumer_started();
      if (subscriptions_.has(request.tag))
        by_tag_[request.tag] = consumer;  // unless cancelled already
      return then();
    }
    if (!caller_.may_retry(result.error(), attempt)) {
      const Refusal refusal = refusal_of(final_error(caller_, result.error(), attempt));
      return request.owns_queue ? queues_.refuse_subscription(refusal)
                                : connection_.refuse(refusal);
    }
    caller_.retry(result.error(), attempt,
                  [this, request, then](broker::Attempt next) { consume(request, then, next); });
  };
  subscriptions_.set_prefetch(request.prefetch);
  const auto asked =
      subscriptions_.subscribe(request.queue, std::move(spec), std::move(sink), done);
  if (!asked) done(asked);
}

void Consumers::reply_queue(const std::string& destination, const DestinationQueues::Named& then) {
  Request request;
  request.tag = "T_" + destination;
  if (const auto known = by_tag_.find(request.tag); known != by_tag_.end())
    return then(known->second->request.queue);
  request.id = destination;
  queues_.declare_temporary([this, request, then](const std::string& queue) {
    Request own = request;
    own.queue = queue;
    consume(own, [queue, then] { then(queue); });
  });
}

void Consumers::on_unsubscribe() {
  const Frame& frame = connection_.frame();
  const auto tag = consumer_tag_of(frame);
  if (!tag)
    return connection_.refuse(
        {"Missing destination or id", "UNSUBSCRIBE must include a 'destination' or 'id' header"});
  const auto found = by_tag_.find(*tag);
  if (found == by_tag_.end()) return connection_.refuse(unknown_subscription(frame, *tag));
  const Request& request = found->second->request;
  const bool deletes = request.owns_queue && is_durable_subscription(frame);
  auto cancelled = [this, deletes, queue = request.queue,
                    is_awaited = frame.find("receipt") != nullptr] {
    if (!deletes) return connection_.complete();
    queues_.remove(queue, is_awaited, [this] { connection_.complete(); });
  };
  by_tag_.erase(found);
  subscriptions_.cancel(*tag, std::move(cancelled));
}

void Consumers::on_cancelled(const Consumer& consumer) {
  by_tag_.erase(consumer.tag());
  connection_.report(
      {"Server cancelled subscription", fmt::format("The server has canceled a subscription.\n"
                                                    "No more messages will be delivered for {}.\n",
                                                    describe_subscription(consumer.tag()))},
      consumer.tag().substr(2));
}

// ---- acknowledgements ---------------------------------------------------------------------------

void Consumers::on_nack() {
  const bool requeue =
      flag_of(connection_.frame(), "requeue", connection_.options().default_nack_requeue);
  settle(requeue ? broker::Settle::requeue : broker::Settle::reject);
}

void Consumers::settle(broker::Settle how) {
  const Frame& frame = connection_.frame();
  const char* header = connection_.version() == Version::v1_2 ? "id" : "message-id";
  const std::string* id = frame.find(header);
  if (id == nullptr)
    return connection_.refuse(
        {"Missing header",
         fmt::format("\"{}\" must include the \"{}\" header\n", frame.command, header)});
  const std::string middle = fmt::format("{0}{1}{0}", kIdSeparator, connection_.session_id());
  const std::size_t at = id->rfind(middle);
  const auto tag =
      at == std::string::npos
          ? std::nullopt
          : number_from<std::uint64_t>(std::string_view(*id).substr(at + middle.size()));
  if (!tag)
    return connection_.refuse(
        {"Invalid header",
         fmt::format("\"{}\" must include a valid \"{}\" header\n", frame.command, header)});
  const auto found = by_tag_.find(std::string_view(*id).substr(0, at));
  if (found != by_tag_.end() && found->second->request.mode == AckMode::automatic && *tag != 0 &&
      *tag <= found->second->last_tag)
    return connection_.complete();  // The message was settled when it was sent.
  // The deliveries of a subscription that has ended can still be settled, one by one.
  const bool cumulative =
      found != by_tag_.end() && found->second->request.mode == AckMode::cumulative;
  if (cumulative && !subscriptions_.is_transactional() &&
      settle_in_slices(*found->second, *tag, how))
    return;
  if (cumulative ? settle_through(*found->second, *tag, how)
                 : subscriptions_.settle(*tag, false, how))
    return connection_.complete();
  if (found == by_tag_.end())
    return connection_.refuse(
        {"Subscription not found",
         fmt::format("Message with id {} has no subscription", in_quotes(*id))});
  connection_.refuse(
      refusal_of(make_error(Errc::invalid_argument, fmt::format("unknown delivery tag {}", *tag))));
}

/// Returns false if the deliveries are few. Later frames must not wait for the slices, because
/// the client may close its socket behind them.
bool Consumers::settle_in_slices(Consumer& consumer, std::uint64_t tag, broker::Settle how) {
  const std::size_t few = broker::LongSettlement::kSettledAtOnce;
  auto& waiting = consumer.unacknowledged;
  if (waiting.size() <= few || tag < waiting[few] || !std::ranges::binary_search(waiting, tag))
    return false;
  subscriptions_.long_settlement().start({waiting.front(), tag, how, consumer.holder()},
                                         [this] { finish_settlement(); });
  waiting.erase(waiting.begin(), std::ranges::upper_bound(waiting, tag));
  owes_receipt_ = connection_.frame().find("receipt") != nullptr;
  if (!owes_receipt_) connection_.complete();
  return true;
}

void Consumers::finish_settlement() {
  subscriptions_.long_settlement().finish();
  if (std::exchange(owes_receipt_, false)) connection_.complete();
}

/// Settles the earlier deliveries of this subscription too, but none of another subscription.
bool Consumers::settle_through(Consumer& consumer, std::uint64_t tag, broker::Settle how) {
  auto& waiting = consumer.unacknowledged;
  if (!std::ranges::binary_search(waiting, tag)) return subscriptions_.settle(tag, false, how);
  broker::ChannelInfo all;
  subscriptions_.describe(all);
  if (all.unacked == waiting.size()) {  // no other subscription has any
    waiting.erase(waiting.begin(), std::ranges::upper_bound(waiting, tag));
    return subscriptions_.settle(tag, true, how);
  }
  bool known = false;
  while (!waiting.empty() && waiting.front() <= tag) {
    const std::uint64_t next = waiting.front();
    waiting.pop_front();
    known = subscriptions_.settle(next, false, how);
  }
  return known;
}

// ---- deliveries ---------------------------------------------------------------------------------

void Consumers::write(Consumer& consumer, const broker::Delivery& delivery) {
  const Request& request = consumer.request;
  const broker::MessageView& message = delivery.message;
  const Version version = connection_.version();
  const std::uint64_t tag = consumer.last_tag = subscriptions_.hold(consumer, delivery);
  if (request.mode == AckMode::cumulative) consumer.unacknowledged.push_back(tag);
  const auto add = [&](std::string_view name, std::string_view value) {
    append_header(head_, version, name, value);
  };
  head_ = "MESSAGE\n";
  if (request.id) add("subscription", *request.id);
  add("destination", destination_name(message.exchange(), message.routing_key(),
                                      connection_.options().default_topic_exchange));
  const std::string id =
      fmt::format("{1}{0}{2}{0}{3}", kIdSeparator, request.tag, connection_.session_id(), tag);
  add("message-id", id);
  add("redelivered", delivery.redelivered ? "true" : "false");
  if (version == Version::v1_2 && request.mode != AckMode::automatic) add("ack", id);
  std::string changed;
  std::string_view properties = message.props();
  if (message.has_native()) properties = changed = broker::basic_properties(message);
  if (consumer.of_stream())
    properties = changed = broker::with_stream_offset(properties, delivery.position - 1);
  else if (delivery.delivery_count > 0)
    properties = changed = broker::with_return_counts(
        properties, {delivery.delivery_count, delivery.failed_count}, consumer.queue().def().level);
  append_properties(head_, version, properties);
  const std::string_view body = message.body();
  if (!body.empty()) add("content-length", std::to_string(body.size()));
  head_ += '\n';

  OutputBuffer& out = connection_.to_client();
  out.append(head_);
  if (body.size() >= OutputBuffer::kShareFrom)
    out.append_shared(*delivery.block, body);
  else if (!body.empty())
    out.append(body);
  out.append(kFrameEnd);
}

}  // namespace warren::stomp

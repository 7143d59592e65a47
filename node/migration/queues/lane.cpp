#include "node/migration/queues/lane.h"

#include <fmt/format.h>

#include <utility>

#include "node/broker/routing/stable_hash.h"
#include "node/message/properties.h"

namespace warren::migration {

namespace {

/// A quorum queue may deliver after basic.cancel-ok, and applies acknowledgements with a delay.
constexpr Millis kQuietBeforeCloseMs = 150;
constexpr Millis kCloseWithinMs = 5000;
constexpr std::string_view kLaneConsumerTag = "warren.migration";

bool has_short_expiration(const shovel::Incoming& message) {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.properties, scan) || !scan.has(amqp::kFlagExpiration))
    return false;
  const auto ttl_ms = amqp::parse_expiration(scan.expiration);
  return ttl_ms && QueueLimits{.ttl_ms = static_cast<std::int64_t>(*ttl_ms)}.has_short_ttl();
}

}  // namespace

/// RabbitMQ 4 keeps the exclusive queues of a stopped node, although their connections have ended.
ObjectName lock_of(const ObjectName& queue, const Estate& estate) {
  ObjectName lock{queue.vhost, fmt::format("{}lock.{:016x}", kOwnPrefix,
                                           broker::routing::stable_hash(queue.name))};
  while (estate.is_unreachable(lock)) lock.name += '+';
  return lock;
}

Lane::Lane(Context& context, LaneOptions options, Tally& tally)
    : context_(context),
      options_(std::move(options)),
      tally_(tally),
      began_at_(context.env.steady_ms()),
      active_at_(began_at_) {
  old_ = open(Side::old, [this] { lock(); });
}

std::unique_ptr<AmqpLink> Lane::open(Side side, std::function<void()> opened) {
  AmqpLink::Events events{std::move(opened)};
  events.confirm = [this](std::uint64_t number, bool multiple, bool accepted) {
    on_confirm(number, multiple, accepted);
  };
  events.after_input = [this] {
    advance();
    poll();
  };
  if (side == options_.from) {
    events.delivery = [this](const shovel::Incoming& message) {
      asking_ = false;
      ++taken_;
      active_at_ = context_.env.steady_ms();
      if (has_short_expiration(message)) tally_.has_short_expirations = true;
      gate_.add(message);
    };
    events.empty = [this] {
      asking_ = false;
      found_empty_ = true;
    };
    events.reads = [this] { return !is_running() || (has_room() && gate_.has_room()); };
  }
  return std::make_unique<AmqpLink>(context_.env, context_.old, side, options_.queue.vhost,
                                    "queue " + options_.queue.name, std::move(events));
}

/// The connection of a node that has lost its power holds messages until its heartbeats time out.
/// Its exclusive queue keeps the next lane from overtaking them.
void Lane::lock() {
  const std::string name = lock_of(options_.queue, *context_.estate).name;
  FieldTable classic;
  classic.set("x-queue-type", "classic");
  const std::string arguments = classic.encode();
  amqp::QueueDeclare declare;
  declare.queue = name;
  declare.exclusive = true;
  declare.arguments.pairs = arguments;
  old_->client().call<amqp::QueueDeclareOk>(
      declare, [this](const auto&) { on_locked(); },
      [this](std::uint16_t code, const std::string&) {
        // A virtual host at its limit of queues must still be able to move.
        if (code != static_cast<std::uint16_t>(amqp::ReplyCode::resource_locked))
          return on_locked();
        fail("an earlier connection of the migration has not ended yet");
      });
}

void Lane::begin_taking() {
  if (step_ != Step::preparing || !old_->is_open()) return;
  step_ = Step::subscribing;
  if (options_.from == Side::old) return subscribe();
  here_ = open(Side::here, [this] { subscribe(); });
}

/// The low priority leaves to the applications' consumers whatever they have room for.
void Lane::subscribe() {
  if (options_.polls) {
    step_ = Step::taking;
    return poll();
  }
  amqp::BasicQos qos;
  qos.prefetch_count = options_.prefetch;
  origin().client().call<amqp::BasicQosOk>(qos, [this](const auto&) {
    FieldTable priority;
    priority.set("x-priority", FieldValue(std::int32_t{-1000}));
    const std::string arguments = priority.encode();
    amqp::BasicConsume consume;
    consume.queue = options_.queue.name;
    consume.consumer_tag = kLaneConsumerTag;
    consume.arguments.pairs = arguments;
    origin().client().call<amqp::BasicConsumeOk>(consume,
                                                 [this](const auto&) { step_ = Step::taking; });
  });
  origin().flush();
}

void Lane::poll() {
  if (!options_.polls || step_ != Step::taking || stops_ || asking_ || found_empty_ ||
      held() >= options_.prefetch)
    return;
  asking_ = true;
  origin().client().send(amqp::BasicGet{0, options_.queue.name, false});
  origin().flush();
}

void Lane::acknowledge(std::uint64_t tag, std::uint32_t count, bool multiple) {
  if (!origin().is_open()) return;
  // The consumer is cancelled before an acknowledgement gives it credit beyond the quota.
  if (acknowledged_ + count + options_.prefetch > options_.quota && step_ == Step::taking) {
    stop();
    wind_down();
  }
  origin().client().send(amqp::BasicAck{tag, multiple});
  acknowledged_ += count;
  active_at_ = context_.env.steady_ms();
}

std::optional<std::uint32_t> Lane::consumers_on(Side side) const {
  if (side != options_.from || options_.polls || step_ == Step::preparing) return 0;
  if (step_ == Step::taking) return 1;
  return std::nullopt;
}

void Lane::tick() {
  bool all_ended = true;
  for (AmqpLink* link : {old_.get(), here_.get()}) {
    if (link == nullptr) continue;
    link->tick();
    // A broker that closes the channel has refused a message, and would do so again.
    if (!link->error().empty())
      fail(link->error(), options_.from == Side::here && held() != 0 &&
                              link->error().find("PRECONDITION_FAILED") != std::string::npos);
    all_ended &= link->has_ended();
  }
  found_empty_ = false;
  if (is_running()) gate_.tick();
  advance();
  poll();
  if (stops_) wind_down();
  if (step_ != Step::closing || (!all_ended && idle_ms() <= kCloseWithinMs)) return;
  if (!all_ended) fail("a broker has not answered connection.close");
  step_ = Step::ended;
}

void Lane::wind_down() {
  if (step_ == Step::preparing) return close();
  if (step_ == Step::taking && options_.polls) {
    step_ = Step::draining;
  } else if (step_ == Step::taking && origin().can_call()) {
    step_ = Step::cancelling;
    origin().client().call<amqp::BasicCancelOk>(amqp::BasicCancel{kLaneConsumerTag, false},
                                                [this](const auto&) {
                                                  step_ = Step::draining;
                                                  active_at_ = context_.env.steady_ms();
                                                });
    origin().flush();
  }
  if (step_ == Step::draining && !asking_ && held() == 0 && idle_ms() >= kQuietBeforeCloseMs)
    close();
}

void Lane::fail(std::string why, bool hopeless) {
  if (!is_running() && !error_.empty()) return;
  error_ = std::move(why);
  hopeless_ = hopeless;
  if (is_running()) close();
}

void Lane::close() {
  step_ = Step::closing;
  active_at_ = context_.env.steady_ms();
  old_->close();
  if (here_) here_->close();
}

}  // namespace warren::migration

#include "node/migration/queues/lane.h"

#include <utility>

#include "node/message/properties.h"

namespace warren::migration {

namespace {

/// A quorum queue may deliver after basic.cancel-ok, and applies acknowledgements with a delay.
constexpr Millis kQuietBeforeCloseMs = 150;
constexpr Millis kQuietBeforeRestMs = 1000;
constexpr std::string_view kLaneConsumerTag = "warren.migration";

bool has_short_expiration(const shovel::Incoming& message) {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.properties, scan) || !scan.has(amqp::kFlagExpiration))
    return false;
  const auto ttl_ms = amqp::parse_expiration(scan.expiration);
  return ttl_ms && QueueLimits{.ttl_ms = static_cast<std::int64_t>(*ttl_ms)}.has_short_ttl();
}

}  // namespace

Lane::Lane(Context& context, LaneLinks& links, LaneOptions options, Tally& tally)
    : context_(context),
      options_(std::move(options)),
      tally_(tally),
      lock_(links.link(LaneLinks::consume_on_old)),
      began_at_(context.env.steady_ms()),
      active_at_(began_at_) {
  const bool is_inward = options_.from == Side::old;
  old_ = std::make_unique<LaneChannel>(is_inward ? lock_ : links.link(LaneLinks::publish_on_old),
                                       events());
  if (!is_inward)
    here_ = std::make_unique<LaneChannel>(links.link(LaneLinks::consume_here), events());
}

LaneChannel::Events Lane::events() {
  LaneChannel::Events handlers;
  handlers.delivery = [this](const shovel::Incoming& message) {
    asking_ = is_resting_ = false;
    ++taken_;
    active_at_ = context_.env.steady_ms();
    if (has_short_expiration(message)) tally_.has_short_expirations = true;
    gate_.add(message);
  };
  handlers.empty = [this] {
    constexpr Millis kGetPauseMs = 20;
    asking_ = false;
    get_at_ = context_.env.steady_ms() + kGetPauseMs;
  };
  handlers.confirm = [this](std::uint64_t number, bool multiple, bool accepted) {
    on_confirm(number, multiple, accepted);
  };
  handlers.after_input = [this] { work(); };
  return handlers;
}

void Lane::work() {
  if (step_ == Step::connecting && lock_->is_ready() && old_->is_open() && origin().is_open()) {
    step_ = Step::preparing;
    on_locked();
  }
  advance();
  poll();
  // A lane that is closing must not keep its link from reading the answer.
  origin().set_held_bytes(is_running() ? held_bytes() + gate_.bytes() : 0);
  old_->link().flush();
  if (here_) here_->link().flush();
}

/// The low priority leaves to the applications' consumers whatever they have room for.
void Lane::begin_taking() {
  if (step_ != Step::preparing || stops_) return;
  step_ = options_.polls ? Step::taking : Step::subscribing;
  if (options_.polls) return;
  origin().call<amqp::BasicQosOk>(amqp::BasicQos{0, options_.prefetch, false}, [this](const auto&) {
    FieldTable priority;
    priority.set("x-priority", FieldValue(std::int32_t{-1000}));
    const std::string arguments = priority.encode();
    amqp::BasicConsume consume;
    consume.queue = options_.queue.name;
    consume.consumer_tag = kLaneConsumerTag;
    consume.arguments.pairs = arguments;
    origin().call<amqp::BasicConsumeOk>(consume, [this](const auto&) {
      step_ = Step::taking;
      active_at_ = context_.env.steady_ms();
    });
  });
}

void Lane::poll() {
  if (!options_.polls || step_ != Step::taking || stops_ || asking_ || !origin().can_call() ||
      held() >= options_.prefetch || context_.env.steady_ms() < get_at_)
    return;
  asking_ = true;
  origin().send(amqp::BasicGet{0, options_.queue.name, false});
}

void Lane::acknowledge(std::uint64_t tag, std::uint32_t count, bool multiple) {
  if (!origin().is_open()) return;
  // The consumer is cancelled before an acknowledgement gives it credit beyond the quota.
  if (acknowledged_ + count + options_.prefetch > options_.quota && step_ == Step::taking) {
    stop();
    wind_down();
  }
  origin().send(amqp::BasicAck{tag, multiple});
  acknowledged_ += count;
  active_at_ = context_.env.steady_ms();
}

std::optional<std::uint32_t> Lane::consumers_on(Side side) const {
  if (side != options_.from || options_.polls || step_ <= Step::preparing) return 0;
  if (step_ == Step::taking && origin().is_open()) return 1;
  return std::nullopt;
}

bool Lane::has_lost_link() const {
  return error_ == lock_->error() || error_ == old_->link().error() ||
         error_ == origin().link().error();
}

/// The lane does not wait for the end of a channel that only publishes, because an alarm of the old
/// broker can block that.
void Lane::tick() {
  check_channels();
  if (is_running()) gate_.tick();
  stops_ ? wind_down() : come_to_rest();
  work();
  if (step_ == Step::closing && origin().has_ended()) step_ = Step::ended;
}

void Lane::check_channels() {
  constexpr Millis kStuckMs = 5000;
  constexpr std::size_t kHarmlessBytes = 64 << 10;
  for (LaneChannel* channel : {old_.get(), here_.get()}) {
    if (channel == nullptr) continue;
    channel->tick();
    // A broker that closes the channel has refused a message, and would do so again.
    if (!channel->error().empty())
      fail(channel->error(), options_.from == Side::here && held() != 0 &&
                                 channel->error().find("PRECONDITION_FAILED") != std::string::npos);
  }
  if (step_ == Step::connecting && !lock_->error().empty()) fail(lock_->error());
  if (!is_running() || error_.empty() || origin().link().is_reading()) return;
  // An alarm stops all lanes of this direction, so none of them would gain from the memory.
  const bool has_alarm = here_ ? old_->link().is_blocked() : context_.env.has_alarm();
  is_evicted_ = !has_alarm && idle_ms() > kStuckMs && held() > 1 && held_bytes() > kHarmlessBytes;
  if (is_evicted_) fail(error_);
}

/// An acknowledgement has no answer, so the answer to a later call shows that it has arrived.
void Lane::come_to_rest() {
  if (step_ != Step::taking || held() != 0 || asking_ || !origin().can_call() ||
      idle_ms() < kQuietBeforeRestMs)
    return;
  is_resting_ = settled_ == acknowledged_;
  if (is_resting_) return;
  // A lane with a quota must be able to cancel at any moment. It is replaced instead.
  if (options_.quota != UINT64_MAX) return stop();
  origin().call<amqp::BasicQosOk>(amqp::BasicQos{0, options_.prefetch, false},
                                  [this, count = acknowledged_](const auto&) { settled_ = count; });
}

void Lane::wind_down() {
  if (step_ <= Step::preparing) return close();
  if (step_ == Step::taking && options_.polls) {
    step_ = Step::draining;
  } else if (step_ == Step::taking && origin().can_call()) {
    step_ = Step::cancelling;
    origin().call<amqp::BasicCancelOk>(amqp::BasicCancel{kLaneConsumerTag, false},
                                       [this](const auto&) {
                                         step_ = Step::draining;
                                         active_at_ = context_.env.steady_ms();
                                       });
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
  is_resting_ = false;
  old_->close();
  if (here_) here_->close();
}

}  // namespace warren::migration

#include "node/protocols/amqp10/consumer_link.h"

#include <fmt/format.h>

#include <utility>

#include "node/broker/policies/group_conflicts.h"
#include "node/broker/turn/fan_outs.h"
#include "node/protocols/amqp10/faults.h"
#include "node/protocols/amqp10/source_checks.h"

namespace warren::amqp10 {
namespace {

/// A stream hands over this many messages before the session has acknowledged them. The limit for
/// a filter bounds the work of a turn in which nothing matches.
constexpr std::uint32_t kStreamPrefetch = 4096, kFilteredPrefetch = 256, kCostlyPrefetch = 16;
/// A drain ends when a queue that is not empty has delivered nothing for this long. That is the
/// case in a paused queue.
constexpr Millis kDrainIdleMs = 400;

}  // namespace

/// A sink outlives its link while the client holds deliveries or the queue has not let it go.
class ConsumerLink::Sink final : public broker::Subscription {
 public:
  explicit Sink(ConsumerLink& owner) : link_(&owner) {
    credit = 0;
    times_out_as_one = owner.is_single_;
    owner.sink_ = this;
  }
  ~Sink() override { separate(); }

  void separate() {
    credit = 0;
    if (link_ != nullptr) std::exchange(link_, nullptr)->sink_ = nullptr;
  }
  void on_delivery(const broker::Delivery& delivery) override {
    if (link_ != nullptr) link_->deliver(delivery);
  }
  void activated() override {
    if (link_ != nullptr) link_->set_active(true);
  }
  void deactivated() override {
    if (link_ != nullptr) link_->set_active(false);
  }

 private:
  void on_cancelled() override {
    if (link_ != nullptr) link_->on_cancelled();
  }
  void on_timed_out(std::span<const std::uint64_t> tags) override {
    if (link_ != nullptr) link_->on_timed_out(tags);
  }
  void on_timed_out_settled() override {
    if (link_ == nullptr || link_->absence_ != Absence::waits) return;
    link_->absence_ = Absence::due;
    link_->want_flush();
  }

  ConsumerLink* link_;
};

ConsumerLink::~ConsumerLink() {
  if (sink_ != nullptr) sink_->separate();
}

// ---- the source ---------------------------------------------------------------------------------

void ConsumerLink::open() {
  if (terminus().dynamic) {
    if (const auto fault = check_queue_source(terminus())) return fail(*fault);
    return declare_own_queue([this] {
      queue_ = own_queue();
      subscribe();
    });
  }
  const auto source = parse_address(terminus().address.value_or(""));
  if (!source) return fail(make_fault(condition::kInvalidField, source.error().text));
  if (!source->is_queue && (!source->version_1 || source->exchange.empty()))
    return fail(Fault{condition::kInvalidField, "the address of a source must be /queues/QUEUE"});
  if (!source->is_queue) {
    if (const auto fault = check_exchange_source(terminus())) return fail(*fault);
    return declare_own_queue([this, from = *source] { bind_own_queue(from); });
  }
  queue_ = source->key;
  source->declares ? ensure_queue(queue_, [this] { subscribe(); }) : subscribe();
}

void ConsumerLink::bind_own_queue(const Address& source) {
  metadata::BindingDef def;
  def.vhost = caller().vhost_name();
  def.source = source.exchange;
  def.destination = queue_ = own_queue();
  def.routing_key = source.key;
  session().topology().bind(
      def, [this](const Result<void>& bound) { bound ? subscribe() : fail(bound.error()); });
}

broker::ConsumerSpec ConsumerLink::consumer_spec(const metadata::QueueDef& def) {
  constexpr std::size_t kTagMax = 200;
  broker::ConsumerSpec spec;
  tag_ = request().name.size() <= kTagMax ? request().name : "link";
  while (tag_.empty() || session().subscriptions().has(tag_)) tag_ += fmt::format("-{}", handle());
  spec.tag = tag_;
  spec.outlasts_outage = true;
  const bool stream = def.type == metadata::QueueType::stream;
  filter_.reset();  // An earlier attempt may have found another queue of this name.
  if (stream) spec.arguments = filter_.emplace(terminus().filter).consumer_arguments();
  if (const auto priority = request().properties.find("rabbitmq:priority").as_integer();
      priority && !stream)
    spec.arguments.set("x-priority", FieldValue(*priority));
  if (const Value timeout = request().properties.find("rabbitmq:consumer-timeout");
      !timeout.is_null() && follows_4_3(caller().broker()))
    spec.arguments.set("x-consumer-timeout", FieldValue(timeout.as_integer().value_or(0)));
  const FieldValue* const single = def.arguments.find("x-single-active-consumer");
  is_single_ = !stream && single != nullptr && single->as_bool().value_or(false);
  session().subscriptions().set_prefetch(!stream                ? 0
                                         : filter_->is_costly() ? kCostlyPrefetch
                                         : filter_->selects()   ? kFilteredPrefetch
                                                                : kStreamPrefetch);
  return spec;
}

void ConsumerLink::subscribe(broker::Attempt attempt) {
  // A link that subscribes again after a timeout may be detached meanwhile.
  const auto is_wanted = [this, alive = std::weak_ptr(alive_), was_attached = attached()] {
    return !alive.expired() && attached() == was_attached;
  };
  const auto again = [this, is_wanted](broker::Attempt next) {
    if (is_wanted()) subscribe(next);
  };
  const auto queue = caller().readable_queue(queue_);
  if (!queue) return retry_or_fail(queue.error(), attempt, again);
  if (request().snd_settle_mode == SenderSettles::settled) {
    const metadata::QueueDef& def = (*queue)->def();
    const auto fits = broker::check_auto_ack(def, caller().broker().policies_for(def));
    if (!fits) return fail(fits.error());
  }
  const auto done = [this, is_wanted, attempt, again](const Result<void>& subscribed) {
    if (!is_wanted()) return;
    if (!subscribed && (broker::is_outage(subscribed.error()) ||
                        caller().outage_wait.admits(subscribed.error(), attempt)))
      return retry_or_fail(subscribed.error(), attempt, again);
    // Here a denial means that the queue has an exclusive consumer.
    if (!subscribed && subscribed.error().code == Errc::permission_denied)
      return fail(make_fault(condition::kResourceLocked, subscribed.error().text));
    if (!subscribed) return fail(subscribed.error());
    if (attached()) return on_credit();
    const bool filters = filter_ && !terminus().filter.is_null();
    terminus().filter = filters ? value_of(filter_->in_effect()) : Value();
    if (terminus().distribution_mode.empty())
      terminus().distribution_mode = filter_ ? kCopyMode : kMoveMode;
    accept({});
    if (cancellation_) return fail(*cancellation_);
    if (is_single_ && follows_4_3(caller().broker())) tell_active(active_);
  };
  broker::ConsumerSpec spec = consumer_spec((*queue)->def());
  if (own_queue().empty())  // The source of a link's own queue was checked before its declaration.
    if (const auto fault =
            filter_ ? check_stream_source(terminus(), *filter_) : check_queue_source(terminus()))
      return fail(*fault);
  const auto asked = session().subscriptions().subscribe(queue_, std::move(spec),
                                                         std::make_unique<Sink>(*this), done);
  if (!asked) retry_or_fail(asked.error(), attempt, again);
}

void ConsumerLink::leave(const Then& then) {
  const bool cancels = sink_ != nullptr && session().active() && absence_ == Absence::none;
  // The client need not wait for the queue, unless the end of this consumer may delete it.
  const bool waits = cancels && sink_->queue().def().auto_delete;
  if (sink_ != nullptr) sink_->separate();
  if (cancels) session().subscriptions().cancel(tag_, waits ? then : Then());
  if (session().active() && holder_ != 0) {
    session().deliveries().acknowledge_sent();
    session().subscriptions().requeue_of(holder_);
  }
  if (!waits) then();
}

void ConsumerLink::on_cancelled() {
  if (const auto allowed = caller().may_read(queue_);
      !allowed && !access::is_pending(allowed.error()))
    session().fail_later(fault_of(allowed.error()));
  const std::string queue = caller().where("queue", queue_);
  cancellation_ = sink_->queue().reachable()
                      ? make_fault(condition::kResourceDeleted, queue + " has been deleted")
                      : make_fault(condition::kDetachForced, "the node of " + queue + " is down");
  sink_->separate();
  if (attached()) want_flush();
}

void ConsumerLink::set_active(bool active) {
  if (!is_single_ || (active && absence_ != Absence::none)) return;
  if (std::exchange(active_, active) == active || !attached() || !session().active()) return;
  if (follows_4_3(caller().broker())) tell_active(active);
}

void ConsumerLink::on_timed_out(std::span<const std::uint64_t> tags) {
  session().deliveries().tell_released(tags);
  if (!is_single_ || std::exchange(absence_, Absence::waits) != Absence::none) return;
  session().subscriptions().cancel(tag_, nullptr);
  set_active(false);
}

// ---- deliveries ---------------------------------------------------------------------------------

void ConsumerLink::deliver(const broker::Delivery& delivery) {
  holder_ = delivery.holder;
  if (draining()) {
    // The answer of a stream covers the messages that it had when it was asked.
    if (!filter_) ++events_;
    busy_ms_ = caller().broker().steady_ms();
    want_flush();
  }
  if (filter_ && filter_->selects() &&
      !filter_->matches(delivery.message, caller().broker().wall_ms())) {
    skipped_.push_back(delivery.position);
    return want_flush();
  }
  DeliveryFacts facts;
  // A consumer of an earlier queue may have had a dead letter.
  facts.first_acquirer =
      !delivery.redelivered && (delivery.message.flags() & broker::kDeadLettered) == 0;
  facts.delivery_count = delivery.failed_count;
  if (delivery.delivery_count != 0) {
    facts.returns = delivery.delivery_count;
    facts.returns_are_acquisitions = sink_->queue().def().level >= metadata::CompatLevel::v4_3;
  }
  if (filter_) facts.stream_offset = delivery.position - 1;
  OutgoingMessage& message = session().outgoing();
  message.build(delivery.message, facts);
  const bool fits = use_credit(message.size());
  sink_->credit = credit();
  if (!fits) return;  // the end of the session returns the message
  const bool settled = request().snd_settle_mode == SenderSettles::settled;
  session().deliveries().send_held(
      handle(), session().subscriptions().hold(*sink_, delivery), settled, settled || filter_,
      {message.front(), message.body(), message.back(), delivery.block});
}

// ---- credit -------------------------------------------------------------------------------------

void ConsumerLink::on_credit() {
  if (sink_ == nullptr) return;
  ++events_;
  busy_ms_ = caller().broker().steady_ms();
  sink_->credit = credit();
  session().subscriptions().resume(*sink_);
  if (owes_flow()) want_flush();
}

void ConsumerLink::want_flush() {
  if (!std::exchange(flush_due_, true)) session().want_flush(handle());
}

void ConsumerLink::flush() {
  flush_due_ = false;
  if (cancellation_) return fail(*cancellation_);
  if (absence_ == Absence::due) {
    absence_ = Absence::none;
    if (sink_ != nullptr) sink_->separate();
    return subscribe();
  }
  if (sink_ == nullptr) return;
  if (!skipped_.empty()) sink_->queue().settle(holder_, skipped_, broker::Settle::ack);
  skipped_.clear();
  if (!owes_flow()) return;
  if (filter_) answer(false);  // A stream shows no number of available messages.
  if (asking_) return;
  if (!filter_) return ask_depth();
  if (draining() && !is_held_up()) ask_for_end_of_stream();
}

/// The answer comes only when the end is reached, so it may outlast a drain that uses up its
/// credit.
void ConsumerLink::ask_for_end_of_stream() {
  asking_ = true;
  const auto done = [this, alive = std::weak_ptr(alive_),
                     asked_at = events_](const broker::LeaderReply& got) {
    if (alive.expired() || sink_ == nullptr) return;
    asking_ = false;
    if (got.error == broker::QueueError::unsupported) return;
    const bool remains = got.error == broker::QueueError::none && !got.is_at_end;
    asked_at != events_ || remains ? want_flush() : answer(true);
  };
  sink_->queue().request(sink_->holder(), broker::EndQuery{}, done);
}

/// The answer follows the deliveries that the queue has sent before, also from another node.
void ConsumerLink::ask_depth() {
  asking_ = true;
  caller().broker().flow().fan_outs().complete(sink_->queue().def().uid);
  sink_->queue().ask_depth([this, alive = std::weak_ptr(alive_),
                            asked_at = events_](const broker::Asked<broker::QueueDepth>& depth) {
    if (alive.expired()) return;
    asking_ = false;
    if (sink_ == nullptr) return;
    available_ =
        depth.error == broker::QueueError::none ? depth.value.ready : broker::Figure::unknown();
    const bool current = asked_at == events_;
    answer(current && (depth.value.ready == 0 || (is_single_ && !active_)));
    if (!current) want_flush();
  });
}

/// Whether messages may be waiting for room on their way from the queue to the client.
bool ConsumerLink::is_held_up() const {
  return session().deliveries().blocked() || !session().connection().output_open();
}

void ConsumerLink::answer(bool exhausted) {
  answer_flow(credit() == 0 ? session().deliveries().backlog() == 0 : exhausted && !is_held_up(),
              available_);
  sink_->credit = credit();
  if (!draining() || !is_held_up()) return;
  ++events_;
  session().deliveries().wait_for_room(handle());
}

void ConsumerLink::tick(Millis now) {
  if (!draining() || sink_ == nullptr || asking_) return;
  if (is_held_up()) busy_ms_ = now;
  answer(now - busy_ms_ >= kDrainIdleMs);
}

FieldTable ConsumerLink::describe() const {
  FieldTable row = OutgoingLink::describe();
  row.set("queue_name", FieldValue(queue_));
  return row;
}

}  // namespace warren::amqp10

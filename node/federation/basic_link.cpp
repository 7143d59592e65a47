#include "node/federation/basic_link.h"

#include <fmt/format.h>

#include <limits>
#include <utility>

namespace warren::federation {

namespace {

constexpr std::size_t kDownstreamUnsentMax = 1 << 20;  // Beyond it, the upstream is not read.
constexpr std::size_t kRetainedBytesMax = 16 << 20;    // The same applies to this limit.
constexpr Millis kRequeuePause = 1'000;
constexpr Millis kRetainWhilePaused = 60'000;
constexpr Millis kDrainTime = 3'000, kCleanUpTime = 6'000;

}  // namespace

/// One end of the link with its client.
class BasicLink::Side final : public shovel::ClientHandler {
 public:
  Side(BasicLink& link, End end) : link_(link), end_(end) {}

  void on_open() override { link_.on_open(end_); }
  void on_delivery(const shovel::Incoming& message) override { link_.on_delivery(message); }
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override {
    if (end_ == End::downstream) link_.on_confirm(number, multiple, accepted);
  }
  void on_return(std::string_view reply_text) override {
    link_.fail(end_, "the queue is gone: " + std::string(reply_text));
  }
  void on_blocked(bool blocked) override {
    if (end_ == End::downstream) link_.status_.blocked = blocked;
  }
  void on_end(const std::string& why) override { link_.on_end(end_, why); }

  bool reached{false};  ///< the host is connected or connecting for this end
  std::unique_ptr<shovel::Client> client;
  std::unique_ptr<shovel::Client> former;  ///< may still be on the call stack

 private:
  BasicLink& link_;
  const End end_;
};

BasicLink::BasicLink(LinkHost& host, Upstream upstream, Downstream downstream)
    : upstream_(std::move(upstream)),
      downstream_(std::move(downstream)),
      host_(host),
      sides_{std::make_unique<Side>(*this, End::upstream),
             std::make_unique<Side>(*this, End::downstream)} {
  downstream_uri_.vhost = downstream_.vhost;
}

BasicLink::~BasicLink() = default;

// ---- connections --------------------------------------------------------------------------------

void BasicLink::start(Millis now) {
  now_ = now;
  uri_at_ = 0;
  phase_ = Phase::connecting;
  if (status_.state == LinkStatus::State::running) enter(LinkStatus::State::starting, {}, {});
  connect(End::upstream);
}

void BasicLink::stop() {
  phase_ = Phase::idle;
  leave();
}

void BasicLink::connect(End end) {
  side(end).reached = true;
  host_.connect(end, end == End::upstream ? uri() : downstream_uri_);
}

void BasicLink::disconnect(End end) {
  Side& at = side(end);
  if (at.client && at.client->running()) at.client->close();
  if (std::exchange(at.reached, false)) host_.disconnect(end);
  if (!at.client) return;
  at.client->abandon();
  at.former = std::move(at.client);
}

void BasicLink::leave() {
  disconnect(End::upstream);
  disconnect(End::downstream);
  unsettled_ = {};
  retained_ = {};
  published_ = retained_from_ = 0;
  holds_acknowledgements_ = false;
  accepted_tags_.clear();
  consuming_ = cancelling_ = false;
  status_.blocked = false;
}

void BasicLink::connected(End end, Millis now) {
  now_ = now;
  Side& at = side(end);
  if (!at.reached) return;
  shovel::ClientOptions options =
      shovel::client_options(end == End::upstream ? uri() : downstream_uri_,
                             fmt::format("Federation link (upstream: {}, policy: {})",
                                         upstream_.name, downstream_.policy));
  options.information = "A federation link";
  at.client = std::make_unique<shovel::Client>(at, std::move(options), now);
}

void BasicLink::on_open(End end) {
  if (phase_ == Phase::cleaning)
    return clean_up([this] {
      cleans_up_ = false;
      client(End::upstream).close();
    });
  if (end == End::upstream) return connect(End::downstream);
  phase_ = Phase::preparing;
  if (upstream_.ack_mode != AckMode::on_confirm) return prepare();
  client(end).call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{},
                                          [this](const amqp::ConfirmSelectOk&) { prepare(); });
}

void BasicLink::failed(End end, const std::string& why, Millis now) {
  now_ = now;
  if (side(end).reached) fail(end, why);
}

void BasicLink::on_end(End end, const std::string& why) {
  if (phase_ != Phase::closing) return fail(end, why);
  disconnect(end);
  if (!side(End::upstream).reached && !side(End::downstream).reached) after_closing();
}

void BasicLink::fail(End end, const std::string& why) {
  if (phase_ == Phase::draining || phase_ == Phase::closing) return after_closing();
  const bool at_upstream = end == End::upstream;
  std::string reason = at_upstream ? fmt::format("upstream {}: {}", uri().shown, why)
                                   : fmt::format("downstream: {}", why);
  // Confirms that came together with the failure would otherwise lead to duplicates.
  if (!at_upstream) acknowledge_confirmed();
  leave();
  const bool is_cleaning = phase_ == Phase::cleaning;
  const bool seeks_upstream = is_cleaning ? cleans_up_ : phase_ == Phase::connecting && at_upstream;
  if (seeks_upstream && uri_at_ + 1 < upstream_.uris.size()) {
    ++uri_at_;
    return connect(End::upstream);
  }
  if (is_cleaning) {
    if (cleans_up_) clean_up_problem_ = std::move(reason);
    phase_ = Phase::finished;
  } else if (phase_ == Phase::preparing && at_upstream && has_fallback(why)) {
    phase_ = Phase::connecting;
    connect(End::upstream);
  } else {
    phase_ = Phase::waiting;
    deadline_ = now_ + upstream_.reconnect_delay_s * Millis{1000};
    enter(LinkStatus::State::error, std::move(reason), {});
  }
}

void BasicLink::on_bytes(End end, std::string_view bytes, Millis now) {
  now_ = now;
  if (!side(end).client) return;
  side(end).client->on_bytes(bytes, now);
  settle();
}

void BasicLink::on_tick(Millis now) {
  now_ = now;
  for (const End end : {End::upstream, End::downstream}) {
    side(end).former.reset();
    // During an alarm the downstream reads nothing, so a missing answer is no failure.
    const bool listens = reads(end) && !(end == End::downstream && status_.blocked);
    if (side(end).client) side(end).client->on_tick(now, listens);
  }
  if (phase_ == Phase::running || phase_ == Phase::preparing) retry_refused();
  if (now >= deadline_) {
    if (phase_ == Phase::waiting) {
      start(now);
    } else if (phase_ == Phase::draining || phase_ == Phase::closing) {
      after_closing();
    } else if (phase_ == Phase::cleaning) {
      if (cleans_up_) clean_up_problem_ = fmt::format("upstream {}: no answer came", uri().shown);
      leave();
      phase_ = Phase::finished;
    }
  }
  settle();
}

amqp::Output* BasicLink::output(End end) {
  return side(end).client ? &side(end).client->output() : nullptr;
}

bool BasicLink::reads(End end) const {
  if (end == End::downstream || !consuming_) return true;
  // With confirms, the prefetch stops the deliveries, and the upstream's answers are still needed.
  if (status_.blocked && upstream_.ack_mode != AckMode::on_confirm) return false;
  return side(End::downstream).client->unsent() < kDownstreamUnsentMax &&
         retained_.bytes() < kRetainedBytesMax;
}

shovel::Client& BasicLink::client(End end) { return *side(end).client; }

bool BasicLink::is_free(End end) const {
  const auto& at = side(end).client;
  return at && at->running() && !at->calling();
}

// ---- messages -----------------------------------------------------------------------------------

std::function<void(std::uint16_t, const std::string&)> BasicLink::if_missing(Next missing) {
  return [this, missing = std::move(missing)](std::uint16_t code, const std::string& text) {
    if (code == static_cast<std::uint16_t>(amqp::ReplyCode::not_found)) return missing();
    fail(End::upstream, text);
  };
}

void BasicLink::consume(const std::string& queue, const FieldTable& arguments, const Next& done) {
  amqp::BasicQos qos;
  qos.prefetch_count = upstream_.prefetch;
  client(End::upstream)
      .call<amqp::BasicQosOk>(
          qos, [this, queue, encoded = arguments.encode(), done](const amqp::BasicQosOk&) {
            amqp::BasicConsume method;
            method.queue = queue;
            method.consumer_tag = upstream_.consumer_tag;
            method.no_ack = upstream_.ack_mode == AckMode::no_ack;
            method.arguments.pairs = encoded;
            client(End::upstream)
                .call<amqp::BasicConsumeOk>(method, [this, done](const amqp::BasicConsumeOk& ok) {
                  consumer_tag_ = ok.consumer_tag;
                  consuming_ = true;
                  if (done) done();
                });
          });
}

void BasicLink::cancel() {
  cancelling_ = true;
  client(End::upstream)
      .call<amqp::BasicCancelOk>(
          amqp::BasicCancel{consumer_tag_, false},
          [this](const amqp::BasicCancelOk&) { consuming_ = cancelling_ = false; });
}

void BasicLink::on_delivery(const shovel::Incoming& message) {
  // An ignored delivery would be acknowledged together with later ones, and so be lost.
  if (!stamp_ || !side(End::downstream).client || !side(End::downstream).client->running() ||
      phase_ == Phase::connecting)
    return fail(End::upstream, "it delivered a message that was not asked for");
  const HopStamp::Verdict verdict = stamp_->apply(message);
  if (verdict == HopStamp::Verdict::malformed)
    return fail(End::upstream, "it delivered a message with malformed properties");
  const bool acknowledges = upstream_.ack_mode != AckMode::no_ack;
  if (verdict == HopStamp::Verdict::drop) {
    if (acknowledges) client(End::upstream).send(amqp::BasicAck{message.tag, false});
    return;
  }
  client(End::downstream)
      .publish(destination_of(message.routing_key), stamp_->properties(), message.body,
               message.keep);
  ++published_;
  ++status_.forwarded;
  if (retained_from_ != 0)
    return retained_.add(published_,
                         {message.tag, std::string(message.routing_key),
                          std::string(stamp_->properties()), std::string(message.body)});
  if (acknowledges) unsettled_.add(message.tag);
  if (upstream_.ack_mode == AckMode::on_publish) unsettled_.settle(published_, false, true);
}

void BasicLink::on_confirm(std::uint64_t number, bool multiple, bool accepted) {
  if (number == 0 || number > published_ || upstream_.ack_mode != AckMode::on_confirm)
    return fail(End::downstream, "it confirmed a message that it was not sent");
  if (!accepted) ++status_.refused;
  if (!accepted && retained_from_ == 0) {
    retained_from_ = published_ + 1;
    accepted_at_ = now_;
  }
  if (retained_from_ == 0 || number < retained_from_) {
    unsettled_.settle(number, multiple, accepted);
    return;
  }
  if (multiple) unsettled_.settle(retained_from_ - 1, true, accepted);
  for (const std::uint64_t tag : retained_.settle(number, multiple, accepted)) {
    accepted_tags_.push_back(tag);
    accepted_at_ = now_;
  }
}

void BasicLink::retry_refused() {
  if (retained_from_ == 0 || now_ - requeued_at_ < kRequeuePause) return;
  requeued_at_ = now_;
  // The link has no copies of these messages, so they return to the upstream once.
  for (const std::uint64_t tag : unsettled_.take_refused()) client(End::upstream).requeue(tag);
  retained_.allow_attempt();
  // A paused link that makes no progress leaves the messages to the upstream's other consumers.
  if ((consuming_ && !cancelling_) || now_ - accepted_at_ < kRetainWhilePaused) return;
  for (const auto& message : retained_.take_refused()) client(End::upstream).requeue(message.tag);
}

void BasicLink::hold_acknowledgements(bool holds) {
  if (std::exchange(holds_acknowledgements_, holds) && !holds) acknowledge_confirmed();
}

void BasicLink::acknowledge_confirmed() {
  if (const auto tag = unsettled_.take_accepted(std::numeric_limits<std::size_t>::max()))
    client(End::upstream).acknowledge(*tag);
  for (const std::uint64_t tag : std::exchange(accepted_tags_, {}))
    client(End::upstream).send(amqp::BasicAck{tag, false});
}

void BasicLink::settle() {
  go_on();
  if (!holds_acknowledgements_) acknowledge_confirmed();
  if (phase_ == Phase::running || phase_ == Phase::preparing)
    for (Retained::Message& message : retained_.take_due()) {
      client(End::downstream)
          .publish(destination_of(message.routing_key), message.properties, message.body, {});
      retained_.add(++published_, std::move(message));
    }
  if (phase_ == Phase::draining) drain();
  if (phase_ != Phase::finished) return;
  phase_ = Phase::idle;
  host_.finished(std::exchange(clean_up_problem_, {}));
}

void BasicLink::go_on() {
  if (phase_ == Phase::running) advance();
}

// ---- the end ------------------------------------------------------------------------------------

void BasicLink::finish(bool clean_up, Millis now) {
  now_ = now;
  if (phase_ == Phase::cleaning) return;
  cleans_up_ = clean_up && has_resources();
  if (phase_ == Phase::draining || phase_ == Phase::closing) return;
  if (phase_ != Phase::running) return after_closing();
  phase_ = Phase::draining;
  deadline_ = now + kDrainTime;
  drain();
}

void BasicLink::drain() {
  if (!is_free(End::upstream)) return;
  if (consuming_) return cancel();
  if (unsettled_.sent() + retained_.sent() > 0) return;
  // Confirmed messages behind a refused one can be acknowledged only after that one is requeued.
  for (const std::uint64_t tag : unsettled_.take_refused()) client(End::upstream).requeue(tag);
  acknowledge_confirmed();
  phase_ = Phase::closing;
  client(End::upstream).close();
  client(End::downstream).close();
}

void BasicLink::after_closing() {
  leave();
  phase_ = cleans_up_ ? Phase::cleaning : Phase::finished;
  deadline_ = now_ + kCleanUpTime;
  if (!cleans_up_) return;
  if (status_.state != LinkStatus::State::running) uri_at_ = 0;
  connect(End::upstream);
}

// ---- the status ---------------------------------------------------------------------------------

void BasicLink::run(std::string warning) {
  phase_ = Phase::running;
  enter(LinkStatus::State::running, {}, std::move(warning));
}

void BasicLink::enter(LinkStatus::State state, std::string reason, std::string warning) {
  if (status_.state == state && status_.reason == reason && status_.warning == warning) return;
  status_.state = state;
  status_.reason = std::move(reason);
  status_.warning = std::move(warning);
  host_.status_changed();
}

LinkStatus BasicLink::status() const {
  LinkStatus out = status_;
  out.pending = unsettled_.sent() + retained_.sent();
  return out;
}

}  // namespace warren::federation

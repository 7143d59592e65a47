#include "node/federation/basic_link.h"

#include <fmt/format.h>

#include <limits>
#include <utility>

#include "base/bound.h"
#include "node/message/frame_fit.h"

namespace warren::federation {

namespace {

constexpr Millis kCleanUpTime = 6'000;

shovel::Uri uri_of_own_vhost(const std::string& vhost) {
  shovel::Uri uri;
  uri.vhost = vhost;
  return uri;
}

}  // namespace

BasicLink::BasicLink(LinkHost& host, Upstream upstream, Downstream downstream)
    : Link(host, upstream.uris, uri_of_own_vhost(downstream.vhost)),
      upstream_(std::move(upstream)),
      downstream_(std::move(downstream)),
      host_(host) {}

// ---- connections --------------------------------------------------------------------------------

void BasicLink::on_start() {
  if (status_.state == LinkStatus::State::running) enter(LinkStatus::State::starting, {}, {});
}

void BasicLink::before_disconnect(shovel::Endpoint& endpoint) {
  if (endpoint.running()) endpoint.close();
}

void BasicLink::leave() {
  Engine::leave();
  holds_acknowledgements_ = false;
}

std::unique_ptr<shovel::Endpoint> BasicLink::make_endpoint(End end,
                                                           shovel::ClientHandler& handler) {
  shovel::ClientOptions options =
      shovel::client_options(uri_of(end), fmt::format("Federation link (upstream: {}, policy: {})",
                                                      upstream_.name, downstream_.policy));
  options.information = "A federation link";
  if (end == End::downstream) options.frame_max = amqp::kForwardingFrameMax;
  return std::make_unique<shovel::Client>(handler, std::move(options), now_);
}

void BasicLink::on_open(End end) {
  if (phase_ != Phase::cleaning) return Engine::on_open(end);
  clean_up([this] {
    cleans_up_ = false;
    client(End::upstream).close();
  });
}

void BasicLink::on_both_open() { prepare(); }

void BasicLink::prepare_downstream(const std::string& queue, const Next& done) {
  using shovel::Move;
  if (upstream_.ack_mode != AckMode::on_confirm) return done();
  select_mode(downstream_.kind == Downstream::Kind::queue
                  ? Move{Move::By::queue_link, queue, downstream_.name}
                  : Move{Move::By::exchange_link, queue},
              done);
}

void BasicLink::fail(End end, const std::string& why) {
  if (is_ending()) return on_both_closed();
  const bool at_upstream = end == End::upstream;
  std::string reason = at_upstream ? fmt::format("upstream {}: {}", uri().shown, why)
                                   : fmt::format("downstream: {}", why);
  // Confirms that came together with the failure would otherwise lead to duplicates.
  if (!at_upstream) {
    acknowledge_confirmed();
    acknowledge_each();
  }
  leave();
  const bool is_cleaning = phase_ == Phase::cleaning;
  const bool seeks_upstream = is_cleaning ? cleans_up_ : phase_ == Phase::connecting && at_upstream;
  if (seeks_upstream && try_next_uri(End::upstream)) return;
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

/// During an alarm the downstream reads nothing, so a missing answer is no failure.
bool BasicLink::expects_answers(End end) const {
  return reads(end) && !(end == End::downstream && blocked_);
}

void BasicLink::tick() {
  if (phase_ == Phase::running || phase_ == Phase::preparing) requeue_refused();
  if (phase_ == Phase::cleaning && now_ >= deadline_) {
    if (cleans_up_) clean_up_problem_ = fmt::format("upstream {}: no answer came", uri().shown);
    leave();
    phase_ = Phase::finished;
  }
  settle();
  if (phase_ != Phase::running) return;
  if (!holds_acknowledgements_) acknowledge_each();
  if (batches_ && batches_->idle_for(now_) != 0 && !keeps_refused()) {
    leave();
    start(now_);
  }
}

bool BasicLink::reads(End end) const {
  if (end == End::downstream || !consuming()) return true;
  // With confirms, the prefetch stops the deliveries, and the upstream's answers are still needed.
  if (blocked_ && upstream_.ack_mode != AckMode::on_confirm) return false;
  if (batches_ && batches_->is_full() && !client(End::upstream).calling()) return false;
  return !destination_is_full();
}

/// A paused link that makes no progress leaves the messages to the upstream's other consumers.
bool BasicLink::keeps_refused() const {
  static constexpr Bound<Millis> kPausedPatienceMs{"patience of a paused link", 60'000, 1'000};
  return Engine::keeps_refused() && (consuming() || now_ - accepted_at_ < kPausedPatienceMs);
}

bool BasicLink::is_free(End end) const {
  return endpoint(end) != nullptr && client(end).running() && !client(end).calling();
}

// ---- messages -----------------------------------------------------------------------------------

std::function<void(std::uint16_t, const std::string&)> BasicLink::if_missing(Next missing) {
  return [this, missing = std::move(missing)](std::uint16_t code, const std::string& text) {
    if (code == static_cast<std::uint16_t>(amqp::ReplyCode::not_found)) return missing();
    fail(End::upstream, text);
  };
}

void BasicLink::consume(const std::string& queue, const FieldTable& arguments, const Next& done) {
  begin_consuming({queue, upstream_.consumer_tag, arguments.encode(), upstream_.prefetch,
                   upstream_.ack_mode == AckMode::no_ack},
                  done);
}

void BasicLink::on_delivery(const shovel::Incoming& message) {
  // An ignored delivery would be acknowledged together with later ones, and so be lost.
  const shovel::Endpoint* to = endpoint(End::downstream);
  if (!stamp_ || to == nullptr || !to->running() || phase_ == Phase::connecting)
    return fail(End::upstream, "it delivered a message that was not asked for");
  if (batches_) return keep_for_commit(message);
  const Result<bool> is_sent = forward(message);
  if (!is_sent) return fail(End::upstream, is_sent.error().text);
  const bool acknowledges = upstream_.ack_mode != AckMode::no_ack;
  if (!*is_sent) {
    if (acknowledges) client(End::upstream).send(amqp::BasicAck{message.tag, false});
    return;
  }
  if (!to->too_large().empty()) return fail(End::downstream, to->too_large());
  ++published_;
  ++forwarded_;
  if (acknowledges) unsettled_.add(message.tag);
  if (upstream_.ack_mode == AckMode::on_publish) unsettled_.settle(published_, false, true);
}

Result<bool> BasicLink::forward(const shovel::Incoming& message) {
  const HopStamp::Verdict verdict = stamp_->apply(message);
  if (verdict == HopStamp::Verdict::malformed)
    return make_error(Errc::invalid_argument, "it delivered a message with malformed properties");
  if (verdict == HopStamp::Verdict::drop) return false;
  client(End::downstream)
      .publish(destination_of(message.routing_key), stamp_->properties(), message.body,
               message.keep);
  return true;
}

/// The commit also settles the messages that have travelled far enough.
Result<void> BasicLink::publish(const shovel::Incoming& message) {
  if (const Result<bool> is_sent = forward(message); !is_sent) return is_sent.error();
  return {};
}

void BasicLink::on_confirm(std::uint64_t number, bool multiple, bool accepted) {
  if (upstream_.ack_mode != AckMode::on_confirm || !unsettled_.settle(number, multiple, accepted))
    return fail(End::downstream, "it confirmed a message that it was not sent");
  if (accepted)
    accepted_at_ = now_;
  else
    ++refused_;
}

void BasicLink::hold_acknowledgements(bool holds) {
  if (std::exchange(holds_acknowledgements_, holds) && !holds) acknowledge_confirmed();
}

void BasicLink::acknowledge_confirmed() {
  if (batches_ && unsettled_.accepted() != 0) accepted_at_ = now_;
  if (const auto tag = unsettled_.take_accepted(std::numeric_limits<std::size_t>::max()))
    client(End::upstream).acknowledge(*tag);
  if (unsettled_.has_overtaken() || is_ending()) acknowledge_each();
}

void BasicLink::settle() {
  go_on();
  if (!holds_acknowledgements_) acknowledge_confirmed();
  if (batches_ && !holds_acknowledgements_ && !is_ending() && is_free(End::downstream))
    commit(batches_->size());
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
  if (is_ending()) return;
  // An exchange link consumes while it still prepares.
  phase_ == Phase::running || consuming() ? begin_drain(now) : on_both_closed();
}

void BasicLink::on_both_closed() {
  leave();
  phase_ = cleans_up_ ? Phase::cleaning : Phase::finished;
  deadline_ = now_ + kCleanUpTime;
  if (!cleans_up_) return;
  if (status_.state != LinkStatus::State::running) rewind_uris();
  connect(End::upstream);
}

// ---- the status ---------------------------------------------------------------------------------

void BasicLink::run(std::string warning) {
  if (is_ending()) return;
  phase_ = Phase::running;
  accepted_at_ = now_;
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
  out.blocked = blocked_;
  out.forwarded = forwarded_;
  out.refused = refused_;
  out.pending = unsettled_.sent() + unconfirmed_moves_;
  out.is_atomic = batches_.has_value();
  return out;
}

}  // namespace warren::federation

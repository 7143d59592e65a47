#include "node/protocols/amqp10/publisher_link.h"

#include <algorithm>
#include <utility>

#include "node/broker/publish_holds.h"
#include "node/clients/gathered_body.h"
#include "node/protocols/amqp10/faults.h"

namespace warren::amqp10 {
namespace {

constexpr std::uint32_t kPublisherCredit = 170;

bool is_direct_reply(std::string_view exchange, std::string_view key) {
  return exchange.empty() && key.starts_with(broker::kReplyToPrefix);
}

bool is_internal_exchange(broker::Caller& caller, const std::string& name) {
  const auto* exchange = caller.broker().catalogue().find_exchange(caller.vhost_name(), name);
  return exchange != nullptr && exchange->internal;
}

}  // namespace

// ---- the target ---------------------------------------------------------------------------------

void PublisherLink::open() {
  if (terminus().dynamic)
    return declare_own_queue([this] {
      target_ = {"", own_queue(), true};
      check_target();
    });
  relays_ = terminus().address.value_or("").empty();
  if (relays_) return accept_link();
  auto address = parse_address(terminus().address.value_or(""));
  if (!address) return fail(make_fault(condition::kInvalidField, address.error().text));
  target_ = std::move(*address);
  if (!target_.declares || is_direct_reply(target_.exchange, target_.key)) return check_target();
  ensure_queue(target_.key, [this] { check_target(); });
}

void PublisherLink::check_target(broker::Attempt attempt) {
  if (const auto found = find_target(); !found)
    return retry_or_fail(found.error(), attempt,
                         [this](broker::Attempt next) { check_target(next); });
  if (is_internal_exchange(caller(), target_.exchange))
    return fail(make_fault(
        condition::kUnauthorized,
        "forbidden to publish to internal " + caller().where("exchange", target_.exchange)));
  if (!target_.key_is_subject)
    withhold_for(caller().broker().alarms().holds().first_held(caller().vhost_name(),
                                                               target_.exchange, target_.key),
                 target_.key);
  accept_link();
}

Result<void> PublisherLink::find_target() {
  broker::Broker& broker = caller().broker();
  const std::string& vhost = caller().vhost_name();
  if (is_direct_reply(target_.exchange, target_.key)) {
    const std::uint64_t member = broker::reply_member(target_.key);
    const bool elsewhere = member != 0 && member != broker.options().self;
    if (elsewhere || broker.replies().find(target_.key) != nullptr) return {};
    return make_error(Errc::not_found, "no " + caller().where("queue", target_.key));
  }
  if (auto allowed = broker.access().require(caller().who(), vhost, access::Permission::write,
                                             access::ResourceKind::exchange, target_.exchange);
      !allowed)
    return allowed;
  if (target_.is_queue) {
    const auto queue = broker.endpoint(vhost, target_.key);
    if (!queue) return make_error(Errc::not_found, "no " + caller().where("queue", target_.key));
    queue_ = queue->def().uid;
    deletion_watch_ =
        broker.clients().watch_queue(queue_, [this] { session().want_flush(handle()); });
  } else if (!target_.exchange.empty() &&
             broker.catalogue().find_exchange(vhost, target_.exchange) == nullptr) {
    return make_error(Errc::not_found, "no " + caller().where("exchange", target_.exchange));
  }
  return {};
}

void PublisherLink::accept_link() {
  untested_ = caller().broker().alarms().has_holds() &&
              (relays_ || target_.key_is_subject ||
               caller().vhost().router.depends_on_headers(target_.exchange));
  accept_messages(kPublisherCredit,
                  std::min(session().connection().options().message_max,
                           caller().broker().options().max_message_size),
                  {});
}

void PublisherLink::detach_if_queue_deleted() {
  if (queue_ == 0) return;
  const auto queue = caller().broker().endpoint(caller().vhost_name(), target_.key);
  if (queue && queue->def().uid == queue_) return;
  fail(make_fault(condition::kResourceDeleted,
                  caller().where("queue", target_.key) + " has been deleted"));
}

// ---- held queues --------------------------------------------------------------------------------

/// Withholds the credit until messages with this key go to no held queue. Does nothing for 0.
void PublisherLink::withhold_for(metadata::QueueUid queue, std::string_view key) {
  if (queue == 0 || withheld_for_ != 0) return;
  withheld_for_ = queue;
  withhold_credit(true);
  wait_alive_ = std::make_shared<char>();
  const auto again = [this, queue, exchange = target_.exchange, key = std::string(key)] {
    withheld_for_ = 0;
    if (caller().closed()) return;
    const broker::PublishHolds& holds = caller().broker().alarms().holds();
    const bool unknown_route = caller().vhost().router.depends_on_headers(exchange);
    withhold_for(unknown_route && holds.is_held(queue)
                     ? queue
                     : holds.first_held(caller().vhost_name(), exchange, key),
                 key);
    withhold_credit(withheld_for_ != 0);
  };
  caller().broker().alarms().holds().wait(session().connection(), queue, wait_alive_, again);
}

/// Returns the held queue for which the routed message must wait, while the connection is not read.
/// That happens to a client that ignores its credit, and to one that could evade the hold by
/// opening a link for each message. Any other message was allowed by the credit, and is taken.
metadata::QueueUid PublisherLink::must_wait_for() {
  const metadata::QueueUid held = session().writer().held_by();
  if (overdrawn()) return held != 0 ? held : withheld_for_;
  return held != 0 && untested_ && !broker::is_consuming(session().connection()) ? held : 0;
}

// ---- messages -----------------------------------------------------------------------------------

void PublisherLink::publish(std::string_view payload, DeliveryId id, broker::Attempt attempt,
                            const Owner& owner) {
  IncomingMessage& message = session().incoming();
  if (const auto parsed = message.parse(payload); !parsed)
    return fail(make_fault(parsed.error().code == Errc::corruption ? condition::kDecodeError
                                                                   : condition::kInvalidField,
                           parsed.error().text));
  if (relays_ && !take_address(message.to(), id)) return;
  const std::string_view key =
      target_.key_is_subject ? message.subject().as_text().value_or("") : target_.key;
  broker::MessageWriter& writer = session().writer();
  writer.set_unconfirmed(!id);
  const Result<void> routed = writer.route(
      target_.exchange, key, id ? broker::IfUnroutable::report : broker::IfUnroutable::drop);
  if (routed && writer.needs_catch_up(attempt, id.has_value()))
    return caller().catch_up(attempt, publish_later(payload, id, owner));
  if (const metadata::QueueUid held = routed ? must_wait_for() : 0; held != 0) [[unlikely]]
    return broker::wait_for_hold(caller(), held, publish_later(payload, id, owner));
  const Result<void> begun =
      routed ? writer.begin(message.props(), message.body_size(), message.native()) : routed;
  if (!begun) [[unlikely]] {
    attempt.kept_bytes = payload.size();
    if (caller().may_retry(begun.error(), attempt))
      return caller().retry(begun.error(), attempt, publish_later(payload, id, owner));
    if (const Error error = final_error(caller(), begun.error(), attempt);
        error.code == Errc::unavailable)
      return fail(error);
    return routed ? refuse_message(begun.error()) : refuse_route(begun.error(), id);
  }
  untested_ = false;
  withhold_for(writer.held_by(), key);
  if (owner && message.body_size() >= broker::GatheredBody::kLargeBytes) [[unlikely]]
    return move_body(owner, id, key);
  for (const std::string_view piece : message.body())
    if (!piece.empty()) writer.append(piece);
  finish(id, key);
}

/// The session is held meanwhile, so the client cannot detach the link. The node can, but the
/// session keeps such a link until the client has answered.
void PublisherLink::move_body(const Owner& owner, DeliveryId id, std::string_view key) {
  const auto pieces = session().incoming().body();
  session().hold();
  broker::GatheredBody::move_to(session().writer(), caller(), {pieces.begin(), pieces.end()},
                                [this, owner, id, key] {
                                  session().go_on();
                                  if (attached()) return finish(id, key);
                                  session().writer().finish();
                                  session().outcomes().count_message(std::nullopt);
                                });
}

broker::Caller::Retry PublisherLink::publish_later(std::string_view payload, DeliveryId id,
                                                   Owner owner) {
  session().hold(payload.size());
  if (!owner) owner = std::make_shared<const std::string>(payload);
  return [this, id, owner = std::move(owner)](broker::Attempt next) {
    session().go_on();
    if (attached()) publish(*owner, id, next, owner);
  };
}

bool PublisherLink::take_address(const Value& to, DeliveryId id) {
  const std::string_view text = to.as_text().value_or("");
  if (!text.empty() && text == last_to_) return true;
  auto address = parse_address(text);
  if (!address || address->version_1) {
    reject_or_fail(id,
                   make_fault(condition::kPreconditionFailed,
                              text.empty() ? "anonymous terminus requires 'to' address to be set"
                                           : "bad 'to' address string: " + std::string(text)));
    return false;
  }
  target_ = std::move(*address);
  last_to_ = text;
  return true;
}

void PublisherLink::finish(DeliveryId id, std::string_view key) {
  Outcomes& outcomes = session().outcomes();
  const bool queued = session().writer().finish() == broker::MessageWriter::Outcome::queued;
  outcomes.count_message(queued ? id : std::nullopt);
  if (queued) [[likely]]
    return;
  const bool replies = is_direct_reply(target_.exchange, key);
  if (id) outcomes.tell(*id, 1, replies ? Outcome::accepted : Outcome::released);
  detach_if_queue_deleted();
}

void PublisherLink::refuse_route(const Error& error, DeliveryId id) {
  // An internal exchange ends only the link, and a missing permission ends the session.
  if (error.code == Errc::permission_denied)
    return is_internal_exchange(caller(), target_.exchange) ? fail(fault_of(error)) : fail(error);
  if (relays_ || error.code != Errc::not_found) return reject_or_fail(id, fault_of(error));
  if (id) session().outcomes().tell(*id, 1, Outcome::released);
  fail(error);
}

void PublisherLink::refuse_message(const Error& error) {
  const auto user = session().incoming().sections().property(Property::user_id).as_binary();
  if (user && !caller().broker().access().check_user_id(caller().who(), *user))
    return fail(make_fault(condition::kUnauthorized, error.text));
  fail(error);
}

void PublisherLink::reject_or_fail(DeliveryId id, Fault fault) {
  id ? session().outcomes().reject(*id, std::move(fault)) : fail(fault);
}

}  // namespace warren::amqp10

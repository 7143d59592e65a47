#include "node/protocols/mqtt/publisher.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/broker/routing/mqtt_bindings.h"
#include "node/protocols/mqtt/retained_walks.h"
#include "node/protocols/mqtt/state/retained.h"
#include "node/protocols/mqtt/state/sessions.h"
#include "node/wire/mqtt/topic.h"

namespace warren::broker {

using mqtt::PacketType;
using mqtt::Reason;

namespace {

/// The memory that counts for a message on its way to the cluster's metadata.
std::size_t storing_cost(const mqtt_state::StoredMessage& message) {
  constexpr std::size_t kOverhead = 2048;
  return message.record.size() + kOverhead;
}

}  // namespace

MqttPublisher::MqttPublisher(MqttContext& context)
    : context_(context), writer_(context.caller, *this) {
  writer_.number_messages();
  writer_.leave_rate_to_protocol();
  writer_.leave_holds_to_protocol();
  if (context.handle.outlives())
    writer_.order().note_resumable_session([alive = context.caller.alive(), &context] {
      return !alive.expired() && context.handle.has_successor();
    });
  if (context.options.annotates_client_id) encoder_.annotate_with(context.session.client_id());
}

bool MqttPublisher::waits() const {
  constexpr std::size_t kAnswersMax = 16'384, kStoringBytesMax = 1 << 20;
  return retries_ || awaited_ != Earlier::none || writer_.writing() ||
         answers_.size() >= kAnswersMax || storing_bytes_ >= kStoringBytesMax ||
         context_.session.hold.stops_reading;
}

bool MqttPublisher::on_publish(mqtt::Publish publish, std::string* gathered) {
  if (!publish.properties.encoded.empty() && !resolve_alias(publish)) return true;
  if ((publish.qos == 2 || !receiving_.empty()) && waits_for_earlier(publish)) [[unlikely]]
    return false;
  // A packet of a few bytes may stand for a long topic alias, or be stored with a long client id.
  // Both are checked, translated and copied several times.
  constexpr std::size_t kPasses = 16;
  if (const std::size_t names = publish.topic.size() + context_.session.client_id().size();
      names > kMaxNameBytes) [[unlikely]]
    context_.broker().flow().count_bytes(names * kPasses);
  encoder_.set_topic(publish.topic);
  const Result<void> routed = route();
  if (must_wait(routed, publish.qos != 0)) return false;
  // A late message must not replace the retained one either. A resumed session repeats it.
  if (publish.retain && publish.qos != 0 && writer_.order().is_input_late(context_.caller)) {
    if (context_.handle.outlives()) return true;
    publish.retain = false;
  }
  // A message for a held queue is staged if it can be, so that the client's acknowledgements and
  // pings are still read.
  const metadata::QueueUid held = routed ? writer_.held_by() : 0;
  if (held != 0 && (publish.retain || (publish.qos == 2 && context_.handle.outlives()) ||
                    publish.payload.size() >= GatheredBody::kLargeBytes))
    return wait_for(held, retries_), false;
  if (publish.qos != 0 && !has_quota(publish)) return true;
  const std::uint64_t number =
      publish.qos == 0
          ? kNoAnswer
          : add_answer(publish.qos == 1 ? PacketType::puback : PacketType::pubrec, publish.id);
  const bool repeated = publish.qos == 2 && !unreleased_.insert(publish.id).second;
  if (repeated && !context_.handle.outlives()) return answer(number, Reason::success), true;
  if (!routed) return refuse(number, routed.error()), true;
  if (context_.caller.is_too_large(publish.payload.size()))
    return refuse(number, make_error(Errc::invalid_argument,
                                     "the message is larger than max_message_size")),
           true;
  if (context_.broker().flow().limits_rates())
    context_.caller.charge_rate(1, publish.payload.size() + publish.properties.encoded.size());
  encoder_.encode(publish,
                  context_.has_no_local ? std::string_view(context_.session.client_id()) : "",
                  context_.broker().wall_ms());
  if (publish.retain && context_.retained_walks != nullptr)
    context_.retained_walks->note_own_message(publish.topic);
  if (publish.qos == 2 && context_.handle.outlives())
    receive_once(publish, number);
  else if (publish.retain || held != 0 || !staged_.empty())
    stage(publish, number);
  else if (gathered != nullptr && publish.payload.size() >= GatheredBody::kLargeBytes)
    write_large(publish.payload, std::move(*gathered), number);
  else
    write(encoder_.props(), publish.payload, encoder_.native(), number);
  return true;
}

bool MqttPublisher::waits_before_payload(std::string_view topic) {
  if (!mqtt::valid_topic(topic)) return false;
  encoder_.set_topic(topic);
  const metadata::QueueUid held = route() ? writer_.held_by() : 0;
  if (held != 0) wait_for(held, retries_);
  return held != 0;
}

bool MqttPublisher::resolve_alias(mqtt::Publish& publish) {
  const auto alias = publish.properties.number(mqtt::PropertyId::topic_alias);
  if (!alias) return true;
  if (*alias == 0 || *alias > context_.options.topic_alias_maximum) {
    context_.fail(Reason::topic_alias_invalid, "the topic alias is 0 or above the maximum");
    return false;
  }
  std::string& topic = aliases_[static_cast<std::uint16_t>(*alias)];
  if (!publish.topic.empty()) topic.assign(publish.topic);
  if (topic.empty()) context_.fail(Reason::protocol_error, "the topic alias is unknown");
  publish.topic = topic;
  return !topic.empty();
}

bool MqttPublisher::is_pending(Earlier packets) const {
  switch (packets) {
    case Earlier::storing: return is_storing();
    case Earlier::staged: return !staged_.empty();
    case Earlier::releasing: return !releasing_.empty();
    default: return false;
  }
}

bool MqttPublisher::wait_while(Earlier packets) {
  if (!is_pending(packets)) return false;
  awaited_ = packets;
  return true;
}

/// The QoS 2 messages of a stored session are routed from the metadata, and all others from here.
/// Each way keeps its own order, so a message waits only if it takes the other way than the last.
bool MqttPublisher::waits_for_earlier(const mqtt::Publish& publish) {
  if (publish.qos != 2 || !context_.handle.outlives())
    return !receiving_.empty() && wait_while(Earlier::storing);
  return wait_while(Earlier::staged) ||
         (releasing_.contains(publish.id) && wait_while(Earlier::releasing));
}

Result<void> MqttPublisher::route() {
  const std::string& exchange = context_.options.exchange;
  const std::string_view topic = encoder_.exact_topic();
  if (topic.size() > kMaxNameBytes) {  // The writer checks only the shortened key.
    const std::string key = mqtt::to_routing_key(topic);
    const std::string_view whole(key);
    if (auto allowed = may_publish(context_.broker(), context_.caller.asker(),
                                   context_.caller.vhost_name(), exchange, {&whole, 1});
        !allowed)
      return allowed;
  }
  return writer_.route(exchange, encoder_.key(), IfUnroutable::drop,
                       topic.empty() ? routing::kMqttTopicOfKey : topic);
}

bool MqttPublisher::must_wait(const Result<void>& routed, bool is_confirmed) {
  if (routed ? !writer_.needs_catch_up(attempt_, is_confirmed)
             : !context_.caller.may_retry(routed.error(), attempt_)) {
    attempt_.answers = 0;
    if (routed) attempt_.outage_since.reset();
    return false;
  }
  retries_ = true;
  const auto again = [this](Attempt next) {
    attempt_ = next;
    retries_ = false;
    context_.session.touch();
  };
  if (routed)
    context_.caller.catch_up(attempt_, again);
  else
    context_.caller.retry(routed.error(), attempt_, again);
  return true;
}

Caller::Retry MqttPublisher::begin_wait(bool& waits) {
  waits = true;
  return [this, flag = &waits](Attempt) {
    *flag = false;
    write_staged();
    context_.session.touch();
  };
}

void MqttPublisher::wait_for(metadata::QueueUid queue, bool& waits) {
  wait_for_hold(context_.caller, queue, begin_wait(waits));
}

bool MqttPublisher::has_quota(const mqtt::Publish& publish) {
  if (context_.version != mqtt::Version::v5 || !context_.limits.knows_receive_maximum ||
      open_pubacks_ + unreleased_.size() < kReceiveMaximum ||
      (publish.qos == 2 && unreleased_.contains(publish.id)))
    return true;
  context_.fail(Reason::receive_maximum_exceeded, "the client has exceeded the receive maximum");
  return false;
}

void MqttPublisher::write(std::string_view props, std::string_view body,
                          const NativeSection* native, std::uint64_t answer_number) {
  // A late batch is dropped as a whole, and the client does not repeat messages with QoS 0. Without
  // a fault, both kinds share a batch, which is faster.
  const bool changes_kind = (answer_number != kNoAnswer) != (answered_sequence_ == sequence_);
  if (changes_kind && (context_.broker().env().lacks_majority() || context_.session.has_given_up()))
    writer_.flush();
  if (const auto begun = writer_.begin(props, body.size(), native); !begun)
    return refuse(answer_number, begun.error());
  if (!body.empty()) writer_.append(body);
  finish_message(answer_number);
}

/// `packet` holds the body.
void MqttPublisher::write_large(std::string_view body, std::string packet,
                                std::uint64_t answer_number) {
  if (const auto begun = writer_.begin(encoder_.props(), body.size(), encoder_.native()); !begun)
    return refuse(answer_number, begun.error());
  const auto owner = std::make_shared<const std::string>(std::move(packet));
  moving_ = GatheredBody::move_to(writer_, context_.caller, {body}, [this, owner, answer_number] {
    finish_message(answer_number);
    context_.session.touch();
  });
}

void MqttPublisher::finish_message(std::uint64_t answer_number) {
  // The queues of a route that depends on the properties were unknown until the message began.
  if (const metadata::QueueUid held = writer_.held_by(); held != 0 && !retries_)
    wait_for(held, retries_);
  const bool routed = writer_.finish() == MessageWriter::Outcome::queued;
  ++sequence_;
  if (answer_number == kNoAnswer) return;
  Answer& waiting = answers_[answer_number - first_answer_];
  waiting.state = Answer::State::in_batch;
  waiting.sequence = answered_sequence_ = sequence_;
  waiting.ack.reason = routed ? Reason::success : Reason::no_matching_subscribers;
}

void MqttPublisher::end_read(bool drained) {
  writer_.flush();
  // One catch-up covers all packets that had arrived before it.
  if (drained) attempt_ = {};
}

void MqttPublisher::close() {
  if (const auto body = moving_.lock()) body->finish_now();
  // Only write_staged() leaves out the messages for held queues.
  if (orphans_ && !context_.broker().alarms().has_holds()) {
    orphans_->messages.splice(orphans_->messages.end(), staged_,
                              std::ranges::find(staged_, false, &Staged::ready), staged_.end());
    for (std::size_t i = 0; i < orphans_->messages.size(); ++i)
      context_.caller.count(&MessageCounts::publish);
  }
  for (Staged& staged : staged_) staged.ready = true;
  retries_ = true;  // nothing waits any more
  write_staged(true);
  writer_.flush();
  writer_.abandon();
  confirms_.abandon();
}

// ---- messages that the cluster's metadata takes first
// ---------------------------------------------

void MqttPublisher::stage(const mqtt::Publish& publish, std::uint64_t answer_number) {
  Broker& broker = context_.broker();
  staged_.push_back({encoder_.stored(context_.options.exchange, publish, broker.wall_ms()),
                     answer_number, !publish.retain});
  const auto staged = std::prev(staged_.end());
  storing_bytes_ += storing_cost(staged->message);
  if (!publish.retain) return context_.session.touch();
  if (context_.handle.outlives()) staged->retained_since = broker.steady_ms();
  if (!orphans_) orphans_ = std::make_shared<Orphans>();
  const auto publish_orphans = [&broker, life = mqtt_state::sessions_of(broker).life(),
                                vhost = context_.caller.vhost_name(), orphans = orphans_, staged] {
    std::list<Staged>& messages = orphans->messages;
    if (life.expired() || messages.empty()) return;
    staged->ready = true;
    for (; !messages.empty() && messages.front().ready; messages.pop_front()) {
      orphans->has_gap = orphans->has_gap || messages.front().is_late(broker.steady_ms());
      if (!orphans->has_gap || messages.front().answer == kNoAnswer)
        mqtt_state::publish_unconfirmed(broker, vhost, messages.front().message.view());
    }
  };
  mqtt_state::retain(
      broker, context_.caller.vhost_name(), staged->message,
      [this, alive = context_.caller.alive(), staged, publish_orphans](const Result<void>& kept) {
        if (alive.expired()) return publish_orphans();
        context_.session.touch();
        staged->ready = true;
        if (kept) return;
        refuse(staged->answer, kept.error());
        storing_bytes_ -= storing_cost(staged->message);
        staged_.erase(staged);
      });
}

/// At the close, a late message or one for a held queue is left out, like one that was never read.
/// So are the later ones that await an acknowledgement, which the client sends again in order.
void MqttPublisher::write_staged(bool closing) {
  if (staged_.empty() || (held_ && !closing)) return;
  bool leaves_out = false;
  std::size_t dropped = 0;
  for (; !staged_.empty() && staged_.front().ready; staged_.pop_front()) {
    const Staged& staged = staged_.front();
    const bool is_late = staged.is_late(context_.broker().steady_ms());
    // Only current metadata shows whether the session has been resumed elsewhere.
    if (is_late && !closing && context_.broker().env().freshness().is_worth_waiting) {
      context_.caller.catch_up({.awaits_lease = true}, begin_wait(held_));
      break;
    }
    leaves_out = leaves_out || (is_late && closing);
    encoder_.set_topic(staged.message.topic);
    const auto routed = route();
    const metadata::QueueUid held = routed ? writer_.held_by() : 0;
    if (held != 0 && !closing) {
      wait_for(held, held_);
      break;
    }
    storing_bytes_ -= storing_cost(staged.message);
    if (const bool answered = staged.answer != kNoAnswer; held != 0 || (answered && leaves_out)) {
      leaves_out = leaves_out || answered;
      dropped += answered ? 0 : 1;
      continue;
    }
    const MessageView message = staged.message.view();
    const NativeSection native = message.has_native() ? message.native() : NativeSection{};
    if (!routed)
      refuse(staged.answer, routed.error());
    else
      write(message.props(), message.body(), message.has_native() ? &native : nullptr,
            staged.answer);
  }
  writer_.flush();
  if (leaves_out && orphans_) orphans_->has_gap = true;
  if (dropped != 0)
    context_.broker().log().warning(
        LogArea::connection,
        "MQTT connection {} has ended while it was held back: {} messages with QoS 0 are dropped",
        context_.session.name(), dropped);
}

void MqttPublisher::receive_once(const mqtt::Publish& publish, std::uint64_t answer_number) {
  auto message = encoder_.stored(context_.options.exchange, publish, context_.broker().wall_ms());
  message.is_resent = publish.dup;
  const std::size_t cost = storing_cost(message);
  storing_bytes_ += cost;
  context_.caller.count(&MessageCounts::publish);
  writer_.flush();  // The earlier messages go first.
  const auto receiving = receiving_.insert(publish.id);
  context_.handle.receive(
      publish.id, std::move(message),
      [this, cost, answer_number, receiving](const Result<bool>& routed) {
        storing_bytes_ -= cost;
        receiving_.erase(receiving);
        if (routed)
          return answer(answer_number, *routed ? Reason::success : Reason::no_matching_subscribers);
        if (routed.error().code == mqtt_state::resource_refused)
          return answer(answer_number, Reason::implementation_specific_error);
        context_.fail(mqtt_reason_of(routed.error()), routed.error().text);
      });
}

bool MqttPublisher::on_pubrel(std::uint16_t id) {
  if (receiving_.contains(id) && waits_for_storing()) return false;
  const std::uint64_t number = add_answer(PacketType::pubcomp, id);
  const auto complete = [this, number](bool known) {
    answer(number, known ? Reason::success : Reason::packet_identifier_not_found);
  };
  const bool known = unreleased_.erase(id) != 0;
  if (!context_.handle.outlives()) return complete(known), true;
  const auto releasing = releasing_.insert(id);
  context_.handle.release(id, [this, complete, releasing](const Result<bool>& released) {
    releasing_.erase(releasing);
    if (released) return complete(*released);
    context_.fail(mqtt_reason_of(released.error()), released.error().text);
  });
  return true;
}

// ---- answers
// --------------------------------------------------------------------------------------

std::uint64_t MqttPublisher::add_answer(PacketType type, std::uint16_t id) {
  answers_.push_back({type, {id, Reason::success}});
  if (type == PacketType::puback) ++open_pubacks_;
  return first_answer_ + answers_.size() - 1;
}

void MqttPublisher::answer(std::uint64_t number, Reason reason) {
  if (number == kNoAnswer) return;
  Answer& waiting = answers_[number - first_answer_];
  waiting.state = Answer::State::ready;
  waiting.ack.reason = reason;
  context_.session.touch();
}

/// Before version 5.0 an acknowledgement cannot carry a refusal. The connection is closed instead,
/// unless the operator has asked to keep the connections of unauthorised publishers.
void MqttPublisher::refuse(std::uint64_t answer_number, const Error& error) {
  const Reason reason = error.code == Errc::invalid_argument ? Reason::implementation_specific_error
                                                             : mqtt_reason_of(error);
  const bool stays = reason == Reason::not_authorized
                         ? !context_.options.disconnect_on_unauthorized
                         : context_.version == mqtt::Version::v5 && answer_number != kNoAnswer;
  if (!stays || reason == Reason::server_unavailable) return context_.fail(reason, error.text);
  answer(answer_number, reason);
}

void MqttPublisher::on_dispatched(const PublishBatchRef& batch) {
  if (batch->first_seq <= answered_sequence_)
    confirms_.await(batch);
  else
    batch->abandon();
}

/// Returns false while the queues have not answered.
bool MqttPublisher::take_batch_result(Answer& answer) {
  const PublishBatch* batch = confirms_.oldest_settled();
  for (; batch != nullptr && batch->first_seq + batch->count <= answer.sequence;
       batch = confirms_.oldest_settled())
    confirms_.retire_oldest();
  if (batch == nullptr) return false;
  if (std::ranges::binary_search(batch->rejected,
                                 static_cast<std::uint32_t>(answer.sequence - batch->first_seq)))
    answer.ack.reason = Reason::implementation_specific_error;
  if (answer.sequence == answered_sequence_) confirms_.retire_oldest();
  return true;
}

void MqttPublisher::flush() {
  write_staged();
  if (!is_pending(awaited_)) awaited_ = Earlier::none;
  const std::uint64_t confirmed = write_answers();
  if (confirmed == 0) return;
  // All messages of a connection go to one exchange.
  const auto& exchanges = context_.caller.vhost().exchanges;
  const auto found = exchanges.find(context_.options.exchange);
  confirms_.count(found == exchanges.end() ? nullptr : found->second.get(), confirmed);
}

std::uint64_t MqttPublisher::write_answers() {
  std::uint64_t confirmed = 0;
  for (; !answers_.empty(); answers_.pop_front(), ++first_answer_) {
    Answer& next = answers_.front();
    if (next.state == Answer::State::pending) break;
    if (next.state == Answer::State::in_batch && !take_batch_result(next)) break;
    next.state = Answer::State::ready;
    if (next.ack.reason == Reason::implementation_specific_error &&
        context_.version != mqtt::Version::v5) {
      context_.caller.is_interrupted = true;
      context_.fail(next.ack.reason, "a queue has refused a message");
      break;
    }
    if (next.type == PacketType::puback) --open_pubacks_;
    if (next.type == PacketType::pubrec && next.ack.reason >= Reason::unspecified_error)
      unreleased_.erase(next.ack.id);
    if (next.type != PacketType::pubcomp && next.ack.reason < Reason::unspecified_error)
      ++confirmed;
    mqtt::write_acknowledgement(context_.session.output(), context_.version, next.type, next.ack);
  }
  return confirmed;
}

}  // namespace warren::broker

#include "node/migration/streams/amqp_stream.h"

#include <utility>

#include "node/message/conversion.h"
#include "node/migration/queues/arrival.h"

namespace warren::migration {

namespace {

constexpr std::string_view kOffsetHeader = "x-stream-offset";
constexpr std::uint16_t kStreamPrefetch = 2000;
/// AMQP does not tell a reader that it has reached the end.
constexpr Millis kQuietAtEndMs = 1000;

/// -1 if the message has none.
std::int64_t offset_in(const Result<amqp::BasicProperties>& basic) {
  const FieldValue* header =
      basic && basic->headers ? basic->headers->find(kOffsetHeader) : nullptr;
  return header != nullptr ? header->as_int().value_or(-1) : -1;
}

}  // namespace

AmqpStream::AmqpStream(Context& context, ObjectName name, NamedNumbers& confirmed)
    : context_(context),
      name_(std::move(name)),
      confirmed_(confirmed),
      reader_(context.env, context.old, Side::old, name_.vhost, "stream " + name_.name,
              {.delivery = [this](const shovel::Incoming& message) { on_delivery(message); },
               .reads = [this] { return !is_full(); }}) {
  if (context.record.phase == Phase::rehearsing) watch_tail();
}

/// A busy stream is never quiet, so a rehearsal copies it up to the next message that it gets.
void AmqpStream::watch_tail() {
  AmqpLink::Events events;
  events.open = [this] { subscribe(*tail_, FieldValue("next"), 1, [] {}); };
  events.delivery = [this](const shovel::Incoming& message) {
    const std::int64_t offset = offset_in(amqp::decode_properties(message.properties));
    if (offset >= 0) last_wanted_ = static_cast<Position>(offset) + 1;
  };
  tail_.emplace(context_.env, context_.old, Side::old, name_.vhost, "stream " + name_.name,
                std::move(events));
}

bool AmqpStream::is_full() const {
  constexpr std::size_t kHeldBytesMax = 1 << 20;
  return chunk_bytes_ >= kHeldBytesMax;
}

void AmqpStream::tick() {
  reader_.tick();
  if (writer_) writer_->tick();
  if (last_wanted_) tail_.reset();
  if (tail_) tail_->tick();
  if (tail_ && tail_->has_ended()) error_ = tail_->error();
  if (reader_.has_ended()) error_ = reader_.error();
  if (writer_ && writer_->has_ended()) error_ = writer_->error();
  if (writer_ && writer_->is_blocked()) error_ = "the old broker has blocked publishing";
  if (error_.empty() && at_next_tick_) std::exchange(at_next_tick_, nullptr)();
}

void AmqpStream::seek(Position position) {
  subscribe(reader_, FieldValue(static_cast<std::int64_t>(position - 1)), kStreamPrefetch,
            [this] { delivered_at_ = context_.env.steady_ms(); });
}

void AmqpStream::subscribe(AmqpLink& link, const FieldValue& offset, std::uint16_t prefetch,
                           const std::function<void()>& done) {
  amqp::BasicQos qos;
  qos.prefetch_count = prefetch;
  link.client().call<amqp::BasicQosOk>(qos, [this, &link, offset, done](const auto&) {
    FieldTable start;
    start.set(std::string(kOffsetHeader), offset);
    const std::string arguments = start.encode();
    amqp::BasicConsume consume;
    consume.queue = name_.name;
    consume.arguments.pairs = arguments;
    link.client().call<amqp::BasicConsumeOk>(consume, [done](const auto&) { done(); });
  });
  link.flush();
}

void AmqpStream::on_delivery(const shovel::Incoming& message) {
  auto basic = amqp::decode_properties(message.properties);
  const std::int64_t offset = offset_in(basic);
  if (offset < 0) {
    error_ = "the old broker has sent a message without an offset";
    return;
  }
  basic->headers->erase(kOffsetHeader);
  const std::string properties = amqp::encode_properties(*basic);
  broker::RecordHeader front{};
  front.body_size = static_cast<std::uint32_t>(message.body.size());
  front.flags = broker::kPersistent | broker::kHasHeaders;
  front.timestamp_ms = static_cast<std::uint64_t>(context_.env.wall_ms());
  front.expiration_ms = broker::kNoExpiration;
  const BlockRef head = Block::make(broker::record_bytes(
      message.exchange.size(), message.routing_key.size(), properties.size(), 0));
  broker::append_record(*head, front, message.exchange, message.routing_key, properties, 0);

  const Position position = static_cast<Position>(offset) + 1;
  if (chunks_.empty() || chunks_.back().first + chunks_.back().count != position)
    chunks_.push_back({position, 0, front.timestamp_ms, {}});
  ++chunks_.back().count;
  chunks_.back().data.append(head->bytes()).append(message.body);
  chunk_bytes_ += head->size() + message.body.size();
  last_tag_ = message.tag;
  last_read_ = position;
}

void AmqpStream::read(std::function<void(OldChunks)> done) {
  at_next_tick_ = [this, done = std::move(done)] {
    const Millis now = context_.env.steady_ms();
    if (!chunks_.empty()) {
      delivered_at_ = now;
      reader_.client().acknowledge(last_tag_);
    } else if (reader_.can_call()) {
      amqp::BasicQos probe;
      probe.prefetch_count = kStreamPrefetch;
      reader_.client().call<amqp::BasicQosOk>(probe,
                                              [this, now](const auto&) { probed_at_ = now; });
    }
    chunk_bytes_ = 0;
    reader_.flush();
    const bool has_all_wanted = last_wanted_ && last_read_ >= *last_wanted_;
    // Each answer proves the end only once, because the connection may have died since.
    const bool is_quiet = std::exchange(probed_at_, 0) - delivered_at_ >= kQuietAtEndMs;
    done({std::exchange(chunks_, {}), has_all_wanted || is_quiet});
  };
}

void AmqpStream::query(TrackedNames, std::function<void(TrackedNames)> done) {
  at_next_tick_ = [this, done = std::move(done)] { done({{}, confirmed_}); };
}

/// Publishing has its own connection, because the reader pauses its input when it is full.
void AmqpStream::publish(std::span<const Publication> publications, std::function<void()> done) {
  NamedNumbers last_ids;
  for (const Publication& publication : publications) {
    unsent_.emplace_back(publication.data);
    last_ids[publication.reference] = publication.id;
  }
  on_confirmed_ = [this, last_ids = std::move(last_ids), done = std::move(done)] {
    for (const auto& [reference, id] : last_ids) confirmed_[reference] = id;
    done();
  };
  if (writer_) return send_records();
  AmqpLink::Events events;
  events.open = [this] {
    writer_->client().call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{},
                                                  [this](const auto&) { send_records(); });
  };
  events.confirm = std::bind_front(&AmqpStream::on_confirm, this);
  writer_.emplace(context_.env, context_.old, Side::old, name_.vhost, "stream " + name_.name,
                  std::move(events));
}

/// The writer may have ended since the last tick, which then reports it.
void AmqpStream::send_records() {
  if (!writer_->is_open()) return;
  for (; !unsent_.empty() && error_.empty(); unsent_.pop_front()) {
    const broker::MessageView record(unsent_.front().data());
    const std::string properties = broker::basic_properties(record);
    amqp::PropertiesScan scan;
    const bool is_direct = record.exchange().empty() && record.routing_key() == name_.name &&
                           amqp::scan_properties(properties, scan) && !scan.has_extra_keys;
    const std::string exchange = is_direct ? "" : return_exchange(name_.name, record.exchange());
    if (exchanges_.insert(exchange).second) {
      declare_exchange(exchange);
      break;
    }
    writer_->client().publish({0, exchange, record.routing_key(), true, false}, properties,
                              record.body(), nullptr);
    error_ = writer_->client().too_large();
    unconfirmed_.insert(++published_);
  }
  writer_->flush();
}

void AmqpStream::declare_exchange(const std::string& exchange) {
  amqp::ExchangeDeclare declare;
  declare.exchange = exchange;
  declare.type = "fanout";
  declare.durable = declare.auto_delete = declare.no_wait = true;
  writer_->client().send(declare);
  amqp::QueueBind bind;
  bind.queue = name_.name;
  bind.exchange = exchange;
  writer_->client().call<amqp::QueueBindOk>(bind, [this](const auto&) { send_records(); });
}

void AmqpStream::on_confirm(std::uint64_t number, bool multiple, bool accepted) {
  if (!accepted) error_ = "the old stream has refused a message";
  unconfirmed_.erase(unconfirmed_.lower_bound(multiple ? 0 : number),
                     unconfirmed_.upper_bound(number));
  if (error_.empty() && unsent_.empty() && unconfirmed_.empty() && on_confirmed_)
    std::exchange(on_confirmed_, nullptr)();
}

}  // namespace warren::migration

#include "tests/simulation/queues/queue_kinds.h"

#include <algorithm>
#include <cstring>
#include <set>
#include <utility>

#include "node/message/properties.h"
#include "tests/simulation/delays/delay_operator.h"

namespace warren::simulation {

namespace {

/// Writes the commands that declare queues with up to three copies, and exchanges before them.
class Declarations {
 public:
  Declarations(Prng& prng, std::uint64_t hosts, std::vector<metadata::Command>& commands)
      : prng_(prng), hosts_(hosts), commands_(commands) {}

  metadata::QueueUid queue(const std::string& name, metadata::QueueType type,
                           FieldTable arguments = {}, bool of_exchange = false) {
    metadata::QueueDef def;
    def.vhost = "/";
    def.name = name;
    def.uid = kFirstUid + uids.size();
    def.type = type;
    def.arguments = std::move(arguments);
    def.delays = of_exchange;
    def.copies = static_cast<std::uint32_t>(std::min<std::uint64_t>(hosts_, 3));
    const std::uint64_t first = prng_.below(hosts_);
    for (std::uint64_t i = 0; i < def.copies; ++i) def.replicas.push_back(1 + (first + i) % hosts_);
    def.home = def.replicas.front();
    uids.push_back(def.uid);
    commands_.emplace_back(metadata::DeclareQueue{std::move(def)});
    return uids.back();
  }

  /// Declares the exchange with its own queue, as HoldingExchanges does, and binds `target`.
  void exchange(const std::string& name, const std::string& type, const FieldTable& arguments,
                const std::string& target) {
    commands_.emplace_back(metadata::DeclareExchange{
        {.vhost = "/", .name = name, .type = type, .arguments = arguments}});
    FieldTable own;
    if (const auto* size = arguments.find("x-cache-size")) own.set("x-cache-size", *size);
    queue(name, metadata::QueueType::quorum, std::move(own), true);
    commands_.emplace_back(metadata::Bind{{.vhost = "/", .source = name, .destination = target}});
  }

  std::vector<metadata::QueueUid> uids;

 private:
  static constexpr metadata::QueueUid kFirstUid = 20;
  Prng& prng_;
  const std::uint64_t hosts_;
  std::vector<metadata::Command>& commands_;
};

FieldTable one_argument(const char* name, FieldValue value) {
  FieldTable table;
  table.set(name, std::move(value));
  return table;
}

}  // namespace

/// One queue, the way of its messages, and the times at which it is used.
struct QueueKinds::Kind {
  enum class Header { none, delay, key };

  std::string name;
  metadata::QueueUid uid;
  QueueContents contents;
  bool is_stream;
  std::string exchange{};
  Header header{Header::none};
  /// From `first_use` on, the queue is used for `busy` and then left alone for `idle`, in turns.
  Micros first_use{0}, busy{1}, idle{0};
  std::uint32_t keys{0};            ///< The keys 1 to `keys` may have been used.
  metadata::QueueUid delay_uid{0};  ///< The queue of its delayed exchange.
  std::unique_ptr<DelayOperator> delay_operator{};

  bool is_used_at(Micros now) const {
    return now >= first_use && (now - first_use) % (busy + idle) < busy;
  }
};

/// A channel with confirms that uses one queue. It ends with the process of its node.
class QueueKinds::Channel final : public broker::Publisher, public broker::ConsumerSink {
 public:
  Channel(World& world, broker::Broker& broker, Kind& kind, std::uint32_t name)
      : world_(world), broker_(broker), kind_(kind), name_(name) {}

  void act() {
    if (!kind_.is_used_at(world_.now())) return;
    if (kind_.is_stream && world_.prng.chance(1, 4)) return consume(20);
    for (std::int64_t n = world_.prng.between(1, 3); n > 0; --n) publish();
  }

  void operate(int slot) {
    if (kind_.delay_operator) kind_.delay_operator->act(slot, broker_);
  }

  /// Acknowledges what has come, and subscribes unless it has a consumer.
  void consume(std::uint32_t prefetch) {
    const auto queue = broker_.queues().endpoint(kind_.uid);
    for (const auto& [holder, position] : std::exchange(held_, {}))
      queue->settle(holder, std::span(&position, 1), broker::Settle::ack);
    if (consumer_ != 0) return;
    broker::ConsumerSpec spec;
    spec.holder = consumer_ = broker_.next_holder();
    spec.tag = kind_.name;
    spec.prefetch = prefetch;
    if (kind_.is_stream) spec.arguments.set("x-stream-offset", FieldValue(std::string("first")));
    queue->subscribe(std::move(spec), *this, [this](broker::QueueError refused) {
      if (refused != broker::QueueError::none) consumer_ = 0;
    });
  }

  std::string unanswered() const {
    if (open_.empty()) return "";
    return fmt::format("{}: message {}.{} has no answer", kind_.name, name_, *open_.begin());
  }

  void on_settled(broker::PublishBatch& batch) override try {
    const MessageId id{name_, static_cast<std::uint32_t>(batch.first_seq)};
    if (open_.erase(id.number) == 0)
      throw Violation{"one-answer", fmt::format("{}: message {}.{} is answered again", kind_.name,
                                                name_, id.number)};
    if (batch.rejected.empty()) kind_.contents.confirmed(id);
  } catch (const Violation& violation) {
    world_.throw_later(violation);
  }
  bool can_take() const override { return true; }
  void deliver(const broker::Delivery& delivery) override {
    held_.emplace_back(delivery.holder, delivery.position);
    kind_.contents.delivered({std::uint64_t{name_} << 40 | delivery.holder, delivery.position,
                              MessageId::of(delivery.message.body()),
                              static_cast<Millis>(delivery.message.timestamp_ms())});
  }
  void cancelled() override { consumer_ = 0; }

 private:
  /// Draws the header of the next message, and tells the checker.
  FieldTable announce(MessageId id) {
    Prng& prng = world_.prng;
    QueueContents::Published what;
    FieldTable headers;
    if (kind_.header == Kind::Header::delay) {
      Millis delay = prng.between(1, prng.chance(1, 2) ? 500 : 6'000);
      if (kind_.delay_operator && prng.chance(1, 3)) {
        delay = 86'400'000;  // It comes only if it is released.
        kind_.contents.may_stay_away(id);
      }
      what.due_ms = broker_.wall_ms() + delay;
      headers.set("x-delay", FieldValue(std::int64_t{delay}));
    } else if (kind_.header == Kind::Header::key) {
      const bool is_new = kind_.keys == 0 || prng.chance(1, 2);
      what.key = is_new ? ++kind_.keys : static_cast<std::uint32_t>(1 + prng.below(kind_.keys));
      headers.set("x-deduplication-header", FieldValue(std::to_string(what.key)));
    }
    kind_.contents.published(id, what);
    return headers;
  }

  /// Routes one message as ChannelPublisher does.
  void publish() {
    const MessageId id{name_, ++sent_};
    amqp::BasicProperties properties;
    properties.delivery_mode = 2;
    properties.headers = announce(id);
    if (kind_.delay_operator) properties.message_id = kind_.delay_operator->name(id);
    const std::string props = amqp::encode_properties(properties);
    amqp::PropertiesScan scan;
    std::vector<metadata::QueueUid> uids;
    if (amqp::scan_properties(props, scan))
      broker_.vhost("/")->router.route(kind_.exchange, kind_.name, {}, scan.headers, uids, {props});
    if (uids.size() != 1)
      throw Violation{"routes-stay", fmt::format("{}: {} routes", kind_.name, uids.size())};

    broker::RecordHeader header{};
    header.body_size = sizeof id;
    header.flags = broker::kPersistent | broker::kHasHeaders;
    header.timestamp_ms = static_cast<std::uint64_t>(broker_.wall_ms());
    header.expiration_ms = broker::kNoExpiration;
    const broker::PublishBatchRef batch(new broker::PublishBatch(this));
    batch->block = Block::make(
        broker::record_bytes(kind_.exchange.size(), kind_.name.size(), props.size(), sizeof id));
    const broker::RecordRef record{0, static_cast<std::uint32_t>(batch->block->size())};
    std::memcpy(broker::append_record(*batch->block, header, kind_.exchange, kind_.name, props),
                &id, sizeof id);
    batch->count = 1;
    batch->first_seq = id.number;
    open_.insert(id.number);
    batch->expect();
    broker_.queues().endpoint(uids.front())->publish(*batch, std::span(&record, 1));
    batch->answered();
  }

  World& world_;
  broker::Broker& broker_;
  Kind& kind_;
  const std::uint32_t name_;
  std::uint32_t sent_{0};
  std::set<std::uint32_t> open_;
  broker::HolderId consumer_{0};
  std::vector<std::pair<broker::HolderId, broker::Position>> held_;
};

QueueKinds::QueueKinds(World& world, std::uint64_t seed, std::uint64_t hosts,
                       std::vector<metadata::Command>& commands)
    : world_(world) {
  using metadata::QueueType;
  constexpr Micros kSecond = 1'000'000;
  Prng prng(mix(seed, 0x217D5));
  Declarations declare(prng, hosts, commands);
  const auto any_type = [&] { return prng.chance(1, 2) ? QueueType::quorum : QueueType::classic; };
  const auto add = [&](const std::string& name, QueueType type, QueueContents::Promises promises,
                       FieldTable arguments = {}) -> Kind& {
    promises.stream = type == QueueType::stream;
    const metadata::QueueUid uid = declare.queue(name, type, std::move(arguments));
    kinds_.push_back(std::make_unique<Kind>(Kind{name, uid, {name, promises}, promises.stream}));
    return *kinds_.back();
  };

  FieldTable retention;
  if (prng.chance(1, 2)) {
    retention.set("x-max-length-bytes", FieldValue(std::int64_t{2'000}));
    retention.set("x-stream-max-segment-size-bytes", FieldValue(std::int64_t{500}));
  }
  add("stream", QueueType::stream, {.drops_old = !retention.empty()}, retention);

  Kind& late = add("late-stream", QueueType::stream, {});
  late.first_use = world.now() + prng.between(6, 14) * kSecond;
  late.busy = 2 * kSecond;
  late.idle = prng.between(2, 10) * kSecond;

  Kind& idle = add("idle", any_type(), {});
  idle.first_use = world.now();
  idle.busy = 3 * kSecond;
  idle.idle = prng.between(8, 40) * kSecond;

  add("deduplicating", any_type(), {}, one_argument("x-message-deduplication", FieldValue(true)))
      .header = Kind::Header::key;

  Kind& delayed = add("delayed", prng.chance(1, 3) ? QueueType::stream : any_type(), {false});
  delayed.exchange = "delays";
  delayed.header = Kind::Header::delay;
  declare.exchange(delayed.exchange, "x-delayed-message",
                   one_argument("x-delayed-type", FieldValue(std::string("fanout"))), delayed.name);
  delayed.delay_uid = declare.uids.back();

  Kind& filtered = add("deduplicated", any_type(), {false});
  filtered.exchange = "deduplicates";
  filtered.header = Kind::Header::key;
  declare.exchange(filtered.exchange, "x-message-deduplication",
                   one_argument("x-cache-size", FieldValue(std::int64_t{100'000})), filtered.name);
  groups_ = declare.uids;
}

QueueKinds::~QueueKinds() = default;

void QueueKinds::add_delay_operator() {
  for (const auto& kind : kinds_)
    if (kind->delay_uid != 0)
      kind->delay_operator =
          std::make_unique<DelayOperator>(world_, kind->delay_uid, kind->contents);
}

void QueueKinds::connect(int slot, broker::Broker& broker) {
  for (const auto& kind : kinds_)
    channels_[slot].push_back(std::make_unique<Channel>(world_, broker, *kind, next_publisher_++));
}

void QueueKinds::disconnect(int slot) { channels_.erase(slot); }

void QueueKinds::act(int slot) {
  channels_.at(slot)[world_.prng.below(kinds_.size())]->act();
  for (const auto& channel : channels_.at(slot)) channel->operate(slot);
}

std::string QueueKinds::unanswered() const {
  for (const auto& [slot, channels] : channels_)
    for (const auto& channel : channels)
      if (auto what = channel->unanswered(); !what.empty()) return what;
  return "";
}

void QueueKinds::begin_final_read() {
  for (const auto& kind : kinds_) kind->contents.begin_final_read();
}

void QueueKinds::read_all(int slot) {
  for (const auto& channel : channels_.at(slot)) channel->consume(0);
}

std::string QueueKinds::missing() const {
  for (const auto& kind : kinds_)
    if (auto what = kind->contents.missing(); !what.empty()) return what;
  return "";
}

std::map<std::string, std::uint64_t> QueueKinds::read() const {
  std::map<std::string, std::uint64_t> out;
  for (const auto& kind : kinds_) {
    out[kind->name] = kind->contents.read();
    if (const auto& with = kind->delay_operator)
      out.insert(with->answers().begin(), with->answers().end());
  }
  return out;
}

}  // namespace warren::simulation

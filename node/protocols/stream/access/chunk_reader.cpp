#include "node/protocols/stream/access/chunk_reader.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "node/protocols/stream/access/entry_conversion.h"
#include "node/queues/stream/entry_pack.h"
#include "node/queues/stream/joined_chunks.h"
#include "node/queues/stream/stream_requests.h"

namespace warren::stream_protocol {

namespace {

FieldTable reader_arguments(const ReadOptions& options) {
  using At = ReadFrom::At;
  const auto value =
      static_cast<std::int64_t>(std::min<std::uint64_t>(options.from.value, INT64_MAX));
  FieldTable arguments;
  const auto start_at = [&](FieldValue at) { arguments.set("x-stream-offset", std::move(at)); };
  switch (options.from.at) {
    case At::first: start_at("first"); break;
    case At::last: start_at("last"); break;
    case At::next: start_at("next"); break;
    case At::offset: start_at(value); break;
    case At::time: arguments.set(std::string(broker::kSinceMsArgument), value); break;
  }
  arguments.set(std::string(broker::kJoinedBytesArgument),
                static_cast<std::int64_t>(options.joined_bytes));
  if (options.filters.empty()) return arguments;
  arguments.set("x-stream-filter", FieldArray(options.filters.begin(), options.filters.end()));
  arguments.set("x-stream-match-unfiltered", options.match_unfiltered);
  return arguments;
}

std::optional<ReadChunk> chunk_of(const broker::Delivery& delivery) {
  ReadChunk chunk;
  broker::MessageView record = delivery.message;
  chunk.block = *delivery.block;
  if (!broker::is_pack(record)) {
    chunk.block = pack_of_records(record.body());
    if (!chunk.block) return std::nullopt;
    record = broker::MessageView(chunk.block->data());
  }
  const auto pack = broker::read_pack(record);
  if (!pack) return std::nullopt;
  chunk.entries = pack->entries;
  chunk.records = pack->records;
  chunk.wall_ms = static_cast<std::int64_t>(delivery.message.timestamp_ms());
  chunk.first_offset = delivery.position - pack->records;
  // The leader says how far the newest committed chunk is beyond this one's last position.
  chunk.committed_chunk_id = delivery.delivery_count == 0
                                 ? chunk.first_offset
                                 : delivery.position + delivery.delivery_count - 1;
  chunk.crc = pack->crc;
  chunk.data = pack->data;
  return chunk;
}

}  // namespace

class ChunkReader::State final : public broker::ConsumerSink,
                                 public std::enable_shared_from_this<State> {
 public:
  State(StreamLink link, std::uint32_t chunks, Events events)
      : credit(chunks),
        link_(std::move(link)),
        holder_(link_.next_holder()),
        events_(std::move(events)) {}

  void subscribe(const ReadOptions& options) {
    broker::ConsumerSpec spec;
    spec.holder = holder_;
    spec.no_ack = spec.stream_protocol = true;
    spec.arguments = reader_arguments(options);
    spec.tag = options.tag;
    spec.channel_name = options.connection_name;
    spec.user = options.user;
    spec.connection = options.connection;
    link_.queue->subscribe(std::move(spec), *this,
                           [weak = weak_from_this()](broker::QueueError error) {
                             if (const auto self = weak.lock())
                               self->later([error](State& state) { state.on_subscribed(error); });
                           });
  }

  void go_on() {
    while (has_room() && !early_.empty()) {
      const ReadChunk chunk = std::move(early_.front());
      early_.pop_front();
      give(chunk);
    }
    if (can_take()) link_.queue->resume(holder_);
  }

  void close() {
    closed_ = true;
    link_.queue->release(holder_);
  }

  bool can_take() const override { return has_room() && early_.empty(); }
  bool has_memory_for(std::size_t bytes, const Block* block) override {
    paused = events_.has_memory_for && !events_.has_memory_for(bytes, block);
    return !paused;
  }
  void deliver(const broker::Delivery& delivery) override {
    auto chunk = chunk_of(delivery);
    if (!chunk) {  // The reader must not go on with a gap.
      damaged_ = true;
      return cancelled();
    }
    if (can_take())
      give(*chunk);
    else
      early_.push_back(std::move(*chunk));
  }
  void cancelled() override {
    later([](State& state) { state.events_.ended(); });
  }

  std::uint64_t credit;
  bool paused{false};

 private:
  bool has_room() const {
    return subscribed_ && !closed_ && !damaged_ && !paused && credit != 0 &&
           (!events_.has_output_room || events_.has_output_room());
  }
  void give(const ReadChunk& chunk) noexcept {
    --credit;
    events_.chunk(chunk);
  }
  void on_subscribed(broker::QueueError error) {
    events_.subscribed(error);
    subscribed_ = error == broker::QueueError::none;
    go_on();
  }
  void later(std::function<void(State&)> event) {
    link_.later([weak = weak_from_this(), event = std::move(event)] {
      if (const auto self = weak.lock(); self && !self->closed_) event(*self);
    });
  }

  const StreamLink link_;
  const broker::HolderId holder_;
  const Events events_;
  /// A pipe that ends hands over its whole window, whatever the credit is.
  std::deque<ReadChunk> early_;
  bool subscribed_{false}, closed_{false}, damaged_{false};
};

ChunkReader::ChunkReader(StreamLink link, const ReadOptions& options, std::uint32_t credit,
                         Events events)
    : state_(std::make_shared<State>(std::move(link), credit, std::move(events))) {
  state_->subscribe(options);
}

ChunkReader::~ChunkReader() { state_->close(); }

void ChunkReader::add_credit(std::uint32_t chunks) {
  state_->credit += chunks;
  state_->go_on();
}

std::uint64_t ChunkReader::credit() const { return state_->credit; }

void ChunkReader::resume() {
  state_->paused = false;
  state_->go_on();
}

}  // namespace warren::stream_protocol

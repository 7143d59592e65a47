#include <algorithm>
#include <set>
#include <utility>

#include "node/protocols/stream/stream_protocol.h"
#include "node/wire/amqp10/types/value.h"
#include "node/wire/amqp10/types/writer.h"
#include "node/wire/stream/frame_writer.h"
#include "tests/simulation/combined/clients/framed_client.h"
#include "tests/simulation/combined/clients/outbox.h"
#include "tests/simulation/combined/clients/roles.h"

namespace warren::simulation::combined {
namespace {

using StreamCode = stream_wire::Code;
using StreamCommand = stream_wire::Key;
using StreamFrame = stream_wire::FrameWriter;

constexpr std::uint64_t kEntryDataSection = 0x75;
constexpr std::string_view kEntryFilterValue = "wanted";

/// A connection in the stream protocol, which uses one stream.
class StreamUser : public FramedClient {
 public:
  StreamUser(Scene& scene, QueueId stream, const std::string& role)
      : FramedClient(
            scene, fmt::format("{}-{}", scene.history.queues[stream].name, role),
            [](broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer) {
              static const broker::StreamProtocolOptions defaults;
              return broker::make_stream_session(broker, driver, std::move(peer), defaults);
            }),
        stream_(history_.queues[stream].name) {}

 protected:
  using Then = std::function<void(ByteReader&)>;

  virtual void on_open() = 0;
  /// Returns false for a frame that ends the client's work.
  virtual bool on_command(StreamCommand key, ByteReader& in) = 0;

  /// Sends the frame in this version, with further bytes behind its fields.
  void tell(StreamFrame frame, std::string_view tail = {}, std::uint16_t version = 1) {
    if (machine() == nullptr) return;
    std::string bytes = std::string(frame.bytes()).append(tail);
    store_be(bytes.data(), static_cast<std::uint32_t>(bytes.size() - 4));
    store_be(bytes.data() + 6, version);
    history_.stream_keys.insert(load_be<std::uint16_t>(bytes.data() + 4) &
                                (stream_wire::kResponseBit - 1));
    told_at_ = world_.now();
    send(std::move(bytes));
  }
  /// Begins the frame of a request. The client leaves if the answer has an error.
  StreamFrame request(StreamCommand key, const Then& then = {}) {
    return StreamFrame::command(key).u32(await_answer([this, key, then](std::string_view fields) {
      ByteReader in(fields);
      const auto code = static_cast<StreamCode>(in.u16());
      if (code != StreamCode::ok && code != StreamCode::no_offset)
        hang_up(fmt::format("it gets the code {} for the command {}", static_cast<int>(code),
                            static_cast<int>(key)));
      else if (then)
        then(in);
    }));
  }
  void send_heartbeat_if_due() {
    if (world_.now() - told_at_ >= heartbeat_s() * kSecond)
      tell(StreamFrame::command(StreamCommand::heartbeat));
  }
  void say_goodbye() override { tell(request(StreamCommand::close).code(StreamCode::ok).text("")); }

  const std::string stream_;

 private:
  void log_in() override {
    using namespace std::string_view_literals;
    constexpr std::string_view kLogin = "\0guest\0guest"sv;
    tell(request(StreamCommand::peer_properties).properties({}));
    tell(request(StreamCommand::sasl_handshake));
    tell(request(StreamCommand::sasl_authenticate).text("PLAIN").u32(kLogin.size()), kLogin);
    tune_request_ = await_answer([this](auto) {
      tell(StreamFrame::bare_response(StreamCommand::tune).u32(0).u32(heartbeat_s()));
      tell(request(StreamCommand::open, [this](auto&) { on_open(); }).text("/"));
    });
  }

  std::size_t take_frame(std::string_view input) override {
    ByteReader whole(input);
    const std::string_view frame = whole.str32();
    if (!whole.ok()) return 0;
    ByteReader in(frame);
    const std::uint16_t number = in.u16();
    const auto key = static_cast<StreamCommand>(number);
    in.u16();  // the version
    if (number == (stream_wire::kResponseBit | static_cast<std::uint16_t>(StreamCommand::credit))) {
      hang_up("its subscription has ended");
    } else if ((number & stream_wire::kResponseBit) != 0) {
      const std::uint32_t correlation = in.u32();
      take_answer(correlation, in.bytes(in.remaining()));
    } else if (key == StreamCommand::tune) {
      take_answer(tune_request_, {});
    } else if (key != StreamCommand::heartbeat && !on_command(key, in)) {
      hang_up(fmt::format("it gets the command {}", number));
    }
    if (!in.ok()) throw Violation{"body-is-intact", name() + " gets a short frame"};
    return input.size() - whole.remaining();
  }

  std::uint32_t tune_request_{0};
  Micros told_at_{0};
};

/// The publishing id of a message is its number plus 1.
class StreamPublisher final : public StreamUser {
 public:
  StreamPublisher(Scene& scene, QueueId stream, bool is_named)
      : StreamUser(scene, stream, is_named ? "named" : "unnamed"),
        plan_{.keys = {is_named ? 10 : 20, is_named ? 11 : 21, is_named ? 12 : 22},
              .longest_gap = 2 * kSecond,
              .is_named = is_named},
        flow_{.name = name(), .queues = {{stream, plan_.keys}}},
        outbox_(scene, flow_, plan_) {}

 private:
  bool is_done() const override { return outbox_.is_empty(); }
  bool wants_connection() const override { return scene_.phase == Phase::traffic || !is_done(); }
  void hurry() override {
    outbox_.hurry();
    work_if_ready();
  }
  void say_goodbye() override {
    if (is_ready()) tell(request(StreamCommand::delete_publisher).u8(0));
    StreamUser::say_goodbye();
  }

  void on_open() override {
    outbox_.on_new_connection();
    numbers_.clear();
    tell(request(StreamCommand::declare_publisher)
             .u8(0)
             .text(plan_.is_named ? name() : "")
             .text(stream_));
    if (!plan_.is_named || world_.prng.chance(1, 2)) return;
    const auto check = [this](ByteReader& in) {
      if (const std::uint64_t stored = in.u64();
          stored < highest_confirmed_ || stored > highest_sent_)
        throw Violation{"sequence-is-kept",
                        fmt::format("{} is told {}, has sent {} and has the confirm of {}", name(),
                                    stored, highest_sent_, highest_confirmed_)};
    };
    tell(request(StreamCommand::query_publisher_sequence, check).text(name()).text(stream_));
  }

  bool on_command(StreamCommand key, ByteReader& in) override {
    const bool is_confirm = key == StreamCommand::publish_confirm;
    if (!is_confirm && key != StreamCommand::publish_error) return false;
    in.u8();
    for (std::uint32_t left = in.u32(); left > 0; --left) {
      const std::uint64_t id = in.u64();
      if (is_confirm)
        highest_confirmed_ = std::max(highest_confirmed_, id);
      else
        in.u16();
      outbox_.on_answer(numbers_[id], false, is_confirm);
    }
    return true;
  }

  void work() override {
    if (outbox_.longest_wait() > patience_) return hang_up("it gets no confirm");
    send_heartbeat_if_due();
    auto message = outbox_.take_next(connection_id_);
    if (!message) return;
    const bool has_filter_values = world_.prng.chance(1, 3);
    std::string entries;
    std::size_t count = 0;
    for (; message; message = outbox_.take_next(connection_id_), ++count) {
      const std::uint64_t id = *message + 1;
      numbers_[id] = outbox_.last_number();
      highest_sent_ = std::max(highest_sent_, id);
      ByteWriter out(entries);
      out.u64(id);
      if (has_filter_values) {
        out.u16(kEntryFilterValue.size());
        out.bytes(kEntryFilterValue);
      }
      write_entry(out, *message);
    }
    tell(StreamFrame::command(StreamCommand::publish).u8(0).u32(count), entries,
         has_filter_values ? 2 : 1);
    if (scene_.phase == Phase::traffic && world_.prng.chance(1, 20)) hang_up("it leaves at once");
  }

  static void write_entry(ByteWriter& out, MessageId id) {
    std::string message;
    amqp10::Writer(message).described(kEntryDataSection).binary(body_of(id));
    const auto size = static_cast<std::uint32_t>(message.size());
    if (id % 3 == 0) {  // This is an uncompressed batch of one message.
      out.u8(stream_wire::kSubEntryBit);
      out.u16(1);
      out.u32(size + 4);
      out.u32(size + 4);
    }
    out.u32(size);
    out.bytes(message);
  }

  const PublisherPlan plan_;
  const Flow flow_;
  Outbox outbox_;
  std::map<std::uint64_t, std::uint64_t> numbers_;  ///< those of the outbox, by publishing id
  std::uint64_t highest_sent_{0}, highest_confirmed_{0};
};

/// It continues at its own offset, and stores that offset now and then.
class StreamConsumer final : public StreamUser {
 public:
  StreamConsumer(Scene& scene, QueueId stream, const WorkerPlan& plan)
      : StreamUser(scene, stream, "reader"),
        id_(stream),
        credit_(plan.prefetch),
        reads_from_(world_.now() + plan.starts_after),
        is_in_group_(world_.prng.chance(1, 3)) {}

 private:
  static constexpr auto kAtOffset =
      static_cast<std::uint16_t>(stream_wire::OffsetSpec::Type::offset);

  bool is_done() const override {
    return scene_.phase == Phase::setup || (is_ready() && is_active_);
  }
  bool wants_connection() const override { return is_time_to_work(reads_from_); }
  void say_goodbye() override {
    if (is_ready()) tell(request(StreamCommand::unsubscribe).u8(0));
    StreamUser::say_goodbye();
  }

  void on_open() override {
    is_active_ = false;
    connection().consumes = id_;
    stream_wire::Properties properties;
    if (world_.prng.chance(1, 2))
      properties = {{"filter.0", kEntryFilterValue}, {"match-unfiltered", "true"}};
    if (is_in_group_)
      properties.insert(properties.end(),
                        {{"single-active-consumer", "true"}, {"name", "readers"}});
    const auto on_subscribed = [this](auto&) {
      if (!is_in_group_) activate();
    };
    tell(request(StreamCommand::subscribe, on_subscribed)
             .u8(0)
             .text(stream_)
             .u16(kAtOffset)
             .u64(next_offset_)
             .u16(credit_)
             .properties(properties));
  }

  void activate() {
    is_active_ = true;
    connection().subscribed_at = std::min(connection().subscribed_at, world_.now());
  }

  bool on_command(StreamCommand key, ByteReader& in) override {
    if (key == StreamCommand::deliver) {
      read_chunk(in);
      tell(StreamFrame::command(StreamCommand::credit).u8(0).u16(1));
      return true;
    }
    if (key != StreamCommand::consumer_update) return false;
    tell(StreamFrame::response(key, in.u32(), StreamCode::ok).u16(kAtOffset).u64(next_offset_));
    in.u8();
    if (in.u8() == 0) return !is_active_;
    activate();
    return true;
  }

  void read_chunk(ByteReader& in) {
    in.bytes(5);  // the subscription, the magic number, the type and the number of entries
    const std::uint32_t records = in.u32();
    in.bytes(16);  // the time and the epoch
    last_chunk_ = static_cast<std::int64_t>(in.u64());
    in.bytes(16);  // the checksum and the lengths
    for (std::uint64_t offset = last_chunk_, end = offset + records; offset < end; ++offset) {
      // The messages of an uncompressed batch look like simple entries.
      if ((ByteReader(in).u8() & stream_wire::kSubEntryBit) != 0)
        in.bytes(stream_wire::kSubEntryHeadBytes + 4);
      const std::string_view message = in.str32();
      if (offset < next_offset_) continue;
      next_offset_ = offset + 1;
      record_answer(record_delivery(id_, body_of_entry(message), false),
                    Delivery::Answer::acknowledged);
    }
  }

  static std::string_view body_of_entry(std::string_view message) {
    for (amqp10::Reader sections(message); !sections.at_end() && !sections.failed();)
      if (const amqp10::Value section = sections.next();
          section.descriptor_code() == kEntryDataSection)
        return section.as_binary().value_or("");
    return {};
  }

  void work() override {
    send_heartbeat_if_due();
    if (scene_.phase != Phase::traffic || !world_.prng.chance(1, 30)) return;
    world_.prng.chance(1, 2) ? store_offset() : ask_for_last_chunk();
  }

  /// Returns the number of the write in the history.
  std::size_t write_offset(std::uint64_t offset) {
    tell(StreamFrame::command(StreamCommand::store_offset).text(name()).text(stream_).u64(offset));
    history_.value_accesses.push_back(
        {ValueAccess::Kind::write, name(), offset, connection_id_, {world_.now()}});
    return history_.value_accesses.size() - 1;
  }

  /// The offset of an earlier connection may arrive late, unless a query has returned it.
  void store_offset() {
    const std::uint64_t offset = next_offset_ + 1;  // The answer 0 means that there is none.
    const bool replaces_one = offset % 2 == 0;
    const std::size_t first = write_offset(replaces_one ? offset + 1 : offset);
    const std::size_t last = replaces_one ? write_offset(offset) : first;
    for (std::size_t write = first; write <= last; ++write)
      unseen_offsets_.insert(offset + last - write);
    const auto check = [this, offset, first, last](ByteReader& in) {
      const std::uint64_t stored = in.u64();
      for (std::size_t write = first; write <= last; ++write)
        history_.value_accesses[write].span.end = world_.now();
      if (stored == 0 && scene_.plan.flow_of(id_).discards == Discard::stored_offset) return;
      if (!unseen_offsets_.contains(stored))
        throw Violation{"offset-is-kept",
                        fmt::format("{} has stored {}, and is told {}", name(), offset, stored)};
      for (std::size_t write = first; stored == offset && write <= last; ++write)
        unseen_offsets_.erase(unseen_offsets_.find(offset + last - write));
    };
    tell(request(StreamCommand::query_offset, check).text(name()).text(stream_));
  }

  void ask_for_last_chunk() {
    const auto check = [this, read = last_chunk_](ByteReader& in) {
      in.u32();
      in.bytes(in.u16());  // The first figure is the committed chunk.
      if (const std::int64_t committed = in.i64(); committed < read)
        throw Violation{"offset-is-kept", fmt::format("{} has read the chunk {}, and is told {}",
                                                      name(), read, committed)};
    };
    tell(request(StreamCommand::stream_stats, check).text(stream_));
  }

  const QueueId id_;
  const std::uint16_t credit_;
  const Micros reads_from_;
  const bool is_in_group_;
  bool is_active_{false};
  std::uint64_t next_offset_{0};
  std::int64_t last_chunk_{-1};
  std::multiset<std::uint64_t> unseen_offsets_;
};

}  // namespace

std::unique_ptr<Client> make_stream_publisher(Scene& scene, QueueId stream, bool is_named) {
  return std::make_unique<StreamPublisher>(scene, stream, is_named);
}

std::unique_ptr<Client> make_stream_reader(Scene& scene, QueueId stream, const WorkerPlan& plan) {
  return std::make_unique<StreamConsumer>(scene, stream, plan);
}

}  // namespace warren::simulation::combined

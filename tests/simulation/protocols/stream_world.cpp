#include <algorithm>
#include <deque>
#include <utility>

#include "node/broker/broker.h"
#include "node/protocols/stream/stream_protocol.h"
#include "tests/simulation/protocols/stream_reader.h"
#include "tests/simulation/protocols/stream_writer.h"
#include "tests/simulation/protocols/worlds.h"
#include "tests/simulation/raft/cluster.h"

namespace warren::simulation {
namespace {

class StreamClients final : public ProtocolClients {
 public:
  using Kind = StreamReader::Kind;

  StreamClients(World& world, ClientNetwork& network)
      : world_(world),
        shared_{
            world, network,
            [this](broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer) {
              return make_stream_session(broker, driver, std::move(peer), options_);
            }} {
    for (StreamHistory* stream : {&kept_, &trimmed_, &strict_}) {
      for (const bool busy : {true, true, false})
        writers_.emplace_back(shared_, fmt::format("writer{}", writers_.size()), *stream, busy);
      add_reader(*stream, Kind::plain);
    }
    add_reader(kept_, Kind::filtered);
    for (int n = 0; n < 3; ++n) group_.push_back(&add_reader(kept_, Kind::single_active));
    watch_group();
  }

  void install(broker::Broker& broker) override {
    broker::BrokerOptions options = broker.options();
    options.max_message_size = StreamWriter::kMessageBytesMax;
    broker.change_options(std::move(options));
  }

  void wind_down() override {
    shared_.restless = false;
    allow(1);
  }

  std::string pending() override {
    for (const StreamWriter& writer : writers_)
      if (std::string why = writer.pending(); !why.empty()) return why;
    for (const StreamReader& reader : readers_)
      if (std::string why = reader.pending(); !why.empty()) return why;
    const auto active = std::ranges::count_if(group_, &StreamReader::is_active);
    return active == 1 ? "" : fmt::format("{} members of the group are active", active);
  }

  /// The streams are idle for a while. At the restart, further entries are in flight.
  void before_restart() override {
    world_.run(world_.now() + world_.prng.between(1'000'000, 15'000'000));
    allow(6);
  }

  void after_restart() override {
    // The clients notice the loss of power only by the silence of their connections.
    world_.run(world_.now() + 6'000'000);
    allow(1);
    add_reader(kept_, Kind::plain);
    add_reader(kept_, Kind::filtered);
    add_reader(trimmed_, Kind::plain);
    add_reader(strict_, Kind::plain);
  }

  void add_to(RunResult& result) const override { result.protocol_counts = shared_.counts; }

 private:
  StreamReader& add_reader(StreamHistory& stream, Kind kind) {
    return readers_.emplace_back(
        shared_, fmt::format("reader{}", readers_.size()), stream, kind,
        kind == Kind::single_active ? group_progress_ : progress_.emplace_back());
  }
  void allow(int entries) {
    for (StreamWriter& writer : writers_) writer.allow(entries);
  }
  /// A member on a node that is cut off cannot know that it has been replaced.
  void watch_group() {
    constexpr Micros kHandOver = 2'000'000;
    world_.after(50'000, [this] { watch_group(); });
    const auto counts = [](const auto* member) {
      return member->is_active() && member->undisturbed();
    };
    if (std::ranges::count_if(group_, counts) < 2) single_at_ = world_.now();
    if (world_.now() - single_at_ > kHandOver)
      throw Violation{"one-is-active", "two members of the group have been active for 2 s"};
  }

  World& world_;
  broker::StreamProtocolOptions options_;
  WireClient::Shared shared_;
  StreamHistory kept_{"kept", false}, trimmed_{"trimmed", true};
  StreamHistory strict_{"three-discs",
                        false};  ///< its policy refuses messages while a copy is away
  std::deque<StreamReader::Progress> progress_;
  StreamReader::Progress group_progress_;
  std::deque<StreamWriter> writers_;
  std::deque<StreamReader> readers_;
  std::vector<const StreamReader*> group_;
  Micros single_at_{0};  ///< when at most one member was last seen active
};

}  // namespace

std::unique_ptr<ProtocolClients> make_stream_clients(World& world, ClientNetwork& network) {
  return std::make_unique<StreamClients>(world, network);
}

}  // namespace warren::simulation

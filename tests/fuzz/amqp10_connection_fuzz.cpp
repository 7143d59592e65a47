// An AMQP 1.0 client's bytes behind its open, cut into pieces, against a whole broker. The server
// writes only well-formed frames within the client's frame size, and a connection that has gone
// leaves no session behind.

#include <array>
#include <string>

#include "node/protocols/amqp10/connection.h"
#include "node/wire/amqp10/message/conversion.h"
#include "tests/fuzz/session_world.h"

namespace {

using namespace warren;
using namespace std::string_view_literals;

/// SASL ANONYMOUS, and an open with a max-frame-size of 512.
constexpr std::string_view kHandshake =
    "AMQP\3\1\0\0"
    "\0\0\0\x19\2\1\0\0\0\x53\x41\xc0\x0c\x01\xa3\x09"
    "ANONYMOUS"
    "AMQP\0\1\0\0"
    "\0\0\0\x17\2\0\0\0\0\x53\x10\xc0\x0a\x03\xa1\x01"
    "c\x40\x70\0\0\2\0"sv;

class Peer final : public broker::SessionDriver {
 public:
  Peer(broker::Broker& broker, fuzz::World& world)
      : broker_(broker), world_(world), connection_(broker, *this, loopback(), {}) {}

  void want_write() override {}
  void want_read() override {}

  void send(std::string_view bytes) {
    unsent_.append(bytes);
    for (std::size_t taken = 1; taken != 0 && !connection_.finished();) {
      taken = connection_.on_bytes(unsent_, world_.now);
      FUZZ_CHECK(taken <= unsent_.size());
      unsent_.erase(0, taken);
      broker_.end_turn();
      world_.sync();
      broker_.end_turn();
      receive();
    }
  }
  amqp10::Connection& connection() { return connection_; }

 private:
  static broker::PeerInfo loopback() {
    broker::PeerInfo peer;
    peer.loopback = true;
    return peer;
  }

  void receive() {
    std::string all;
    for (OutputBuffer& output = connection_.output(); !output.empty();) {
      std::array<std::string_view, 1> piece;
      output.gather(piece);
      all.append(piece[0]);
      output.consume(piece[0].size());
    }
    connection_.on_sent(world_.now);
    for (std::string_view left = all; !left.empty();) {
      if (left.starts_with("AMQP")) {
        left.remove_prefix(amqp10::kAmqpHeader.size());
        continue;
      }
      const auto frame = amqp10::read_frame(left, UINT32_MAX);
      FUZZ_CHECK(frame.has_value() && frame->size != 0);
      left.remove_prefix(frame->size);
      if (frame->type == amqp10::FrameType::sasl) continue;
      const auto performative = amqp10::read_performative(frame->body);
      FUZZ_CHECK(performative.has_value());
      // An attach repeats the client's name and terminus, which may have any size.
      FUZZ_CHECK(frame->size <= amqp10::kFrameSizeLeast ||
                 std::holds_alternative<amqp10::Attach>(*performative));
    }
  }

  broker::Broker& broker_;
  fuzz::World& world_;
  amqp10::Connection connection_;
  std::string unsent_;
};

void add_guest(broker::Broker& broker, fuzz::World& world) {
  metadata::VhostDef vhost;
  vhost.name = "/";
  metadata::UserDef user;
  user.name = "guest";
  broker.apply_all({metadata::PutVhost{vhost}, metadata::PutUser{user},
                    metadata::PutPermission{{"guest", "/", ".*", ".*", ".*"}}},
                   [](const Result<void>& result) { FUZZ_CHECK(result.has_value()); });
  world.sync();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Input input(data, size);
  const std::size_t piece = 1 + input.byte();
  const std::string_view bytes = input.rest();
  (void)amqp10::read_sasl_response(bytes);
  amqp10::install_message_converter();
  fuzz::World world;
  broker::BrokerOptions options;
  options.anonymous_user = "guest";
  broker::Broker broker(world, options);
  world.broker = &broker;
  add_guest(broker, world);
  {
    Peer peer(broker, world);
    peer.send(kHandshake);
    FUZZ_CHECK(peer.connection().trusted());
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
      peer.send(bytes.substr(at, piece));
      world.now += 10;
      peer.connection().tick();
    }
  }
  world.sync();
  broker.end_turn();
  FUZZ_CHECK(broker.clients().channel_count() == 0);
  return 0;
}

// The return of a retained message to an old broker that cannot store it for a while.
#include "node/migration/mqtt/retained_sync.h"

#include <gtest/gtest.h>

#include "node/migration/mqtt/client_packets.h"
#include "node/protocols/mqtt/state/stored_message.h"
#include "tests/node/migration/scripted_env.h"

namespace warren::migration {
namespace {

/// An MQTT 3.1.1 server with the single topic "t".
class RetainingNode final : public server::ShovelLink {
 public:
  void send() override {}
  void receive() override {}
  void tick() override {
    if (user->output() == nullptr) user->on_connected();
    std::vector<std::string_view> pieces(64);
    pieces.resize(user->output()->gather(pieces));
    std::string bytes;
    for (const std::string_view piece : pieces) bytes += piece;
    user->output()->consume(bytes.size());
    for (std::string_view rest = bytes; !rest.empty();) {
      const ServerPacket packet = decode_server_packet(rest, mqtt::Version::v311).value();
      ASSERT_NE(packet.size, 0U);
      answer(packet);
      rest.remove_prefix(packet.size);
    }
  }
  void close() override {}

  server::LinkUser* user{nullptr};
  std::string retained{"old"};
  int publishes_to_drop{0};

 private:
  void answer(const ServerPacket& packet) {
    using enum mqtt::PacketType;
    if (packet.type == connect) reply(0x20, {0, 0});
    if (packet.type == unsubscribe) reply(0xB0, {0, 2});
    if (packet.type == publish && --publishes_to_drop < 0) retained = packet.publish.payload;
    if (packet.type != subscribe) return;
    reply(0x90, {0, 1, 0});
    reply(0x31, std::string{0, 1, 't'} + retained);
  }
  void reply(int header, const std::string& body) const {
    user->on_bytes(std::string{static_cast<char>(header), static_cast<char>(body.size())} + body);
  }
};

class RetainedSyncTest : public ::testing::Test, protected ScriptedEnv {
 protected:
  void SetUp() override {
    apply(metadata::PutVhost{{.name = "/"}});
    const auto estate = std::make_shared<Estate>();
    estate->version = "3.12.0";
    context_.estate = old_.estate = estate;
    context_.record.source.addresses["mqtt"] = {"mqtt://old:1883"};
    old_.vhosts["/"] = {.topics = {"t"}, .may_listen = false};
    run();
    ASSERT_EQ(payload_here(), "old");
    context_.record.phase = Phase::returning;
  }

  std::shared_ptr<server::ShovelLink> connect(server::LinkUser& user, const shovel::Uri&,
                                              const std::string&) override {
    node_->user = &user;
    return node_;
  }
  void propose(std::vector<metadata::Command> commands,
               std::function<void(std::vector<Result<void>>)> done) override {
    for (const metadata::Command& command : commands) apply(command);
    done(std::vector<Result<void>>(commands.size()));
  }
  Capacity capacity() override { return {.retained_bytes = 1 << 20}; }

  void run() {
    for (int step = 0; step < 40; ++step) {
      clock.advance(100);
      sync_.tick(old_);
    }
  }
  void retain_here(std::string_view payload, std::uint64_t revision) {
    metadata::ChangeClientState change{"/"};
    change.put.push_back(
        {"/", std::string{metadata::kRetainedEntry, 't'}, revision, 0, 0,
         broker::mqtt_state::make_record("amq.topic", "t", {"\0\0", 2}, payload, nullptr, 1)});
    apply(change);
    run();
  }
  std::string payload_here() const { return retained_here(context_, {"/", "t"}).payload; }

  const std::shared_ptr<RetainingNode> node_{std::make_shared<RetainingNode>()};
  Context context_{*this, moving_record()};
  OldMqtt old_;
  std::size_t room_{10};
  RetainedSync sync_{context_, "/", room_};
};

TEST_F(RetainedSyncTest, AReturnThatWasNotStoredIsRepeatedOnTheSameConnection) {
  node_->publishes_to_drop = 2;
  retain_here("new", 77);
  EXPECT_EQ(node_->retained, "new");
}

TEST_F(RetainedSyncTest, AnEarlierReturnThatIsStoredLateDoesNotReplaceTheNewestMessage) {
  node_->publishes_to_drop = 100;
  retain_here("earlier", 77);
  retain_here("newest", 78);
  node_->retained = "earlier";
  node_->publishes_to_drop = 0;
  sync_.distrust();
  run();
  EXPECT_EQ(payload_here(), "newest");
  EXPECT_EQ(node_->retained, "newest");
}

}  // namespace
}  // namespace warren::migration

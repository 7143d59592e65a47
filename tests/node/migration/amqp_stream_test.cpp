#include "node/migration/streams/amqp_stream.h"

#include <gmock/gmock.h>

#include "node/protocols/mqtt/state/stored_message.h"
#include "tests/node/migration/scripted_env.h"

namespace warren::migration {
namespace {

TEST(AmqpStreamTest, APublishAfterTheConnectionHasBrokenIsAnErrorAtTheNextTick) {
  ScriptedEnv env;
  Context context{env, ScriptedEnv::moving_record()};
  NamedNumbers confirmed;
  AmqpStream stream(context, {"/", "s"}, confirmed);
  const auto publish = [&](std::string_view exchange, std::uint64_t id) {
    const std::string record =
        broker::mqtt_state::make_record(exchange, "key", {"\0\0", 2}, "body", nullptr, 1);
    stream.publish(std::vector<Publication>{{"r", id, record, ""}}, [] {});
    env.serve();
  };
  publish("first", 1);
  ASSERT_EQ(confirmed["r"], 1U);

  env.links.back()->sever();
  publish("second", 2);
  stream.tick();
  EXPECT_THAT(stream.error(), ::testing::HasSubstr("the connection was reset"));
  EXPECT_EQ(confirmed["r"], 1U);
}

TEST(AmqpStreamTest, ADeadConnectionIsNotTakenForTheEndOfAStream) {
  ScriptedEnv env;
  Context context{env, ScriptedEnv::moving_record()};
  NamedNumbers confirmed;
  AmqpStream stream(context, {"/", "s"}, confirmed);
  const auto reads_the_end = [&] {
    std::optional<bool> is_at_end;
    env.clock.advance(1'000);
    stream.read([&](const OldChunks& read) { is_at_end = read.reaches_end; });
    stream.tick();
    return is_at_end.value();
  };
  env.serve();
  EXPECT_FALSE(reads_the_end());
  env.serve();  // This is the old broker's last answer.
  EXPECT_TRUE(reads_the_end());
  EXPECT_FALSE(reads_the_end());
}

}  // namespace
}  // namespace warren::migration

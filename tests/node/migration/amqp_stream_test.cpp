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

}  // namespace
}  // namespace warren::migration

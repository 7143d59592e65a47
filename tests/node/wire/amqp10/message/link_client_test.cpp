// Answers that Warren itself never gives to a LinkClient. tests/conformance checks the others.

#include "node/wire/amqp10/client/link_client.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "node/wire/amqp10/frames.h"
#include "node/wire/amqp10/performatives.h"

namespace warren::amqp10 {
namespace {

struct EndRecorder final : LinkClient::Handler {
  void on_session() override { client->attach(); }
  void on_attached() override {}
  void on_message(std::uint64_t, std::string_view) override {}
  void on_outcome(std::uint64_t, bool accepted) override { refused += accepted ? 0 : 1; }
  void on_end(const std::string& why) override { reason = why; }

  LinkClient* client{nullptr};
  int refused{0};
  std::string reason;
};

TEST(Amqp10LinkClient, OnlyARejectionForTheSizeEndsTheLink) {
  LinkClient::Options options;
  options.mechanism.clear();
  options.sends = true;
  EndRecorder seen;
  std::string out, in(kAmqpHeader);
  LinkClient client(seen, options, out, 0);
  seen.client = &client;
  const std::string target = encode_target({});
  Attach attach;
  attach.receiver = true;
  attach.target = value_of(target);
  append_frame(in, 0, Open{});
  append_frame(in, 0, Begin{0, 0, 10, 10, 0});
  append_frame(in, 0, attach);
  append_frame(in, 0, Flow{0, 10, 0, 10, 0, 0, 10, {}, false, false});
  client.on_bytes(in, 0);
  ASSERT_EQ(client.credit(), 10U) << seen.reason;

  const auto reject = [&](std::uint32_t id, std::string_view name) {
    client.send("message");
    in.clear();
    append_frame(
        in, 0, Disposition{true, id, id, true, Outcome::rejected, {name, "why"}, false, false, {}});
    client.on_bytes(in, 0);
  };
  reject(0, condition::kResourceLimit);
  EXPECT_TRUE(client.attached());
  reject(1, condition::kMessageSize);
  EXPECT_EQ(seen.refused, 2);
  EXPECT_EQ(seen.reason, "amqp:link:message-size-exceeded - why");
}

}  // namespace
}  // namespace warren::amqp10

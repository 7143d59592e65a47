// The frames of a large operation are joined in the block that is used afterwards.
#include "node/queues/pipe/message_assembly.h"

#include <gtest/gtest.h>

#include <cstring>

#include "node/queues/pipe/wire.h"

namespace warren::broker::pipe {
namespace {

class MessageAssemblyTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kMost = 4 * MessageAssembly::kLargeBytes;

  static std::string operation(Op op, std::string_view bytes) {
    std::string text;
    Out out(text);
    out.u8(static_cast<std::uint8_t>(op));
    out.num(300);
    out.num(2);
    out.text(bytes);
    return text;
  }
  /// The first frame has `first` bytes.
  LinkMessage join(std::string_view message, std::size_t first = 5) {
    assembly = {};
    for (std::size_t size = first; !message.empty(); size = 100'000) {
      const std::string_view payload = message.substr(0, size);
      EXPECT_TRUE(assembly.add(payload, kMost));
      message.remove_prefix(payload.size());
    }
    return assembly.finish();
  }

  MessageAssembly assembly;
  const std::string large = "begin" + std::string(MessageAssembly::kLargeBytes, 'x') + "end";
};

TEST_F(MessageAssemblyTest, TheRecordsOfALargeBlockArriveApart) {
  for (const std::size_t first : {1, 7, 63, 64, 65, 500'000}) {
    const LinkMessage message = join(operation(Op::block, large) + "publish", first);
    ASSERT_TRUE(message.records) << first;
    EXPECT_TRUE(message.records->bytes() == large);
    EXPECT_EQ(message.bytes, operation(Op::block, "") + "publish");
  }
}

TEST_F(MessageAssemblyTest, ALargeAnswerOrDeliveryFillsOneBlock) {
  std::string delivery, record = large;
  Out out(delivery);
  out.u8(static_cast<std::uint8_t>(Op::deliver));
  out.num(7);
  put_delivery_head(out, Delivery{});
  const auto size = static_cast<std::uint32_t>(record.size());
  std::memcpy(record.data(), &size, sizeof size);
  for (const std::string& sent : {operation(Op::answer, large), delivery + record}) {
    const LinkMessage message = join(sent);
    ASSERT_TRUE(message.whole);
    EXPECT_TRUE(message.bytes == sent && message.bytes.data() == message.whole->data());
  }
}

TEST_F(MessageAssemblyTest, OtherMessagesAreJoinedAsTheyCame) {
  for (const std::string& sent :
       {operation(Op::block, "small") + operation(Op::block, large), operation(Op::own, large),
        operation(Op::answer, large) + "more", std::string("tiny")}) {
    const LinkMessage message = join(sent);
    EXPECT_TRUE(message.bytes == sent && !message.whole && !message.records);
  }
}

TEST_F(MessageAssemblyTest, WrongSizesAreNotTaken) {
  const LinkMessage cut_off = join(operation(Op::block, large).substr(0, 200'000));
  EXPECT_FALSE(cut_off.records);
  EXPECT_EQ(cut_off.bytes.size(), 1U) << "an operation without its numbers is refused";
  EXPECT_FALSE(MessageAssembly().add(large, large.size() - 1));
}

}  // namespace
}  // namespace warren::broker::pipe

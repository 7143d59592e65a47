#include "node/wire/websocket/message_codec.h"

#include <gtest/gtest.h>

#include <array>

#include "base/bytes.h"

namespace warren::websocket {
namespace {

/// The messages of this test begin with their length.
std::size_t size_of_first(std::string_view output) {
  return output.size() < 4 ? 0 : 4 + load_be<std::uint32_t>(output.data());
}

std::string encode_in_pieces(std::string_view bytes, std::size_t piece_size) {
  MessageCodec codec({.message_size = size_of_first});
  OutputBuffer plain;
  std::string wire;
  for (std::size_t at = 0; at < bytes.size(); at += piece_size) {
    plain.append(bytes.substr(at, piece_size));
    std::array<std::string_view, 1> front;
    while (codec.encode(plain, at + piece_size < bytes.size()).gather(front) != 0) {
      wire.append(front[0]);
      codec.output().consume(front[0].size());
    }
  }
  return wire;
}

std::vector<std::string> messages_of(std::string_view wire) {
  std::vector<std::string> messages;
  std::string message;
  for (ByteReader in(wire); !in.at_end();) {
    const bool is_last = (in.u8() & 0x80) != 0;
    const std::size_t size = in.u8();
    message.append(in.bytes(size == 126 ? in.u16() : size == 127 ? in.u64() : size));
    if (is_last) messages.push_back(std::exchange(message, {}));
  }
  return messages;
}

TEST(MessageCodecTest, MessagesKeepTheirBoundariesWhereverTheOutputIsCut) {
  std::vector<std::string> messages;
  std::string bytes;
  for (const std::size_t size : {65'530U, 10U, 700'000U, 0U, 3'000'000U, 200U}) {
    ByteWriter(messages.emplace_back()).str32(std::string(size, 'x'));
    bytes += messages.back();
  }
  for (const std::size_t piece_size : {65'536U, 100'001U, 524'288U, 9'000'000U})
    EXPECT_TRUE(messages_of(encode_in_pieces(bytes, piece_size)) == messages) << piece_size;
}

TEST(MessageCodecTest, ACloseFrameFollowsThePayloadAndEndsTheInput) {
  const std::string data("\x82\x82\0\0\0\0hi", 8), close("\x88\x80\0\0\0\0", 6);
  MessageCodec codec({});
  std::vector<InputChunk> chunks;
  ASSERT_TRUE(codec.decode(data + close, chunks));
  ASSERT_TRUE(codec.decode(data, chunks));
  ASSERT_EQ(chunks.size(), 2U);
  EXPECT_EQ(chunks[0].bytes(), "hi");
  EXPECT_EQ(chunks[1].kind, kNormalClosure);
}

}  // namespace
}  // namespace warren::websocket

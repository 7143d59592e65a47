#include "node/wire/amqp10/frames.h"

#include <fmt/format.h>

#include "base/bytes.h"

namespace warren::amqp10 {

Result<Frame> read_frame(std::string_view bytes, std::uint32_t size_max) {
  if (bytes.size() < kFrameHeaderBytes) return Frame{};
  const auto size = load_be<std::uint32_t>(bytes.data());
  const std::size_t offset = std::size_t{4} * static_cast<std::uint8_t>(bytes[4]);
  const auto type = static_cast<std::uint8_t>(bytes[5]);
  if (size > size_max)
    return make_error(
        Errc::corruption,
        fmt::format("frame size ({} bytes) > maximum frame size ({} bytes)", size, size_max));
  if (offset < kFrameHeaderBytes || offset > size || type > 1)
    return make_error(Errc::corruption,
                      fmt::format("malformed frame header: size {}, data offset {}, type {}", size,
                                  offset / 4, type));
  if (bytes.size() < size) return Frame{};
  return Frame{size, static_cast<FrameType>(type), load_be<std::uint16_t>(bytes.data() + 6),
               bytes.substr(offset, size - offset)};
}

void write_frame_header(char* at, std::size_t size, FrameType type, std::uint16_t channel) {
  store_be(at, static_cast<std::uint32_t>(size));
  at[4] = 2;
  at[5] = static_cast<char>(type);
  store_be(at + 6, channel);
}

void write_transfer_front(char* at, const TransferFront& front, std::size_t payload_size) {
  // The descriptor, a list of six fields, and these: handle, id, tag, format 0, settled, more.
  constexpr std::string_view kPattern{"\0\x53\x14\xc0\x14\x06\x70....\x70....\xa0\x04....\x43..",
                                      kTransferFrontBytes - kFrameHeaderBytes};
  constexpr char kTrue = 0x41, kFalse = 0x42;
  write_frame_header(at, kTransferFrontBytes + payload_size, FrameType::amqp, front.channel);
  at += kFrameHeaderBytes;
  kPattern.copy(at, kPattern.size());
  store_be(at + 7, front.handle);
  store_be(at + 12, front.delivery_id);
  store_be(at + 18, front.delivery_id);
  at[23] = front.settled ? kTrue : kFalse;
  at[24] = front.more ? kTrue : kFalse;
}

}  // namespace warren::amqp10

#include "node/wire/amqp091/output.h"

namespace warren::amqp {

void Output::content(std::uint16_t channel, std::string_view props, std::string_view body,
                     std::uint32_t frame_max, const BlockRef& keep) {
  const std::size_t header_payload = 12 + props.size();
  const std::size_t room = frame_max == 0 ? body.size() : frame_max - kFrameOverhead;
  const bool one_piece = body.size() <= room && (body.size() < kShareFrom || !keep);
  const std::size_t header_bytes = kFrameOverhead + header_payload;
  const std::size_t inline_body =
      one_piece && !body.empty() ? kFrameOverhead + body.size() : std::size_t{0};
  char* at = reserve(header_bytes + inline_body);
  at[0] = static_cast<char>(kFrameHeader);
  store_be(at + 1, channel);
  store_be(at + 3, static_cast<std::uint32_t>(header_payload));
  store_be(at + 7, std::uint32_t{60} << 16);
  store_be(at + 11, static_cast<std::uint64_t>(body.size()));
  std::memcpy(at + 19, props.data(), props.size());
  at += 19 + props.size();
  *at++ = static_cast<char>(kFrameEnd);
  if (inline_body != 0) {
    at[0] = static_cast<char>(kFrameBody);
    store_be(at + 1, channel);
    store_be(at + 3, static_cast<std::uint32_t>(body.size()));
    std::memcpy(at + 7, body.data(), body.size());
    at[7 + body.size()] = static_cast<char>(kFrameEnd);
    return;
  }
  while (!body.empty()) {
    const std::string_view part = body.substr(0, room);
    body.remove_prefix(part.size());
    char* head = reserve(kFrameHeaderBytes);
    head[0] = static_cast<char>(kFrameBody);
    store_be(head + 1, channel);
    store_be(head + 3, static_cast<std::uint32_t>(part.size()));
    if (keep && part.size() >= kShareFrom)
      append_shared(keep, part);
    else
      append(part);
    *reserve(1) = static_cast<char>(kFrameEnd);
  }
}

}  // namespace warren::amqp

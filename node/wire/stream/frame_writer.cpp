#include "node/wire/stream/frame_writer.h"

#include <limits>

namespace warren::stream_wire {

FrameWriter FrameWriter::response(Key key, std::uint32_t correlation, Code code) {
  FrameWriter frame = bare_response(key);
  frame.u32(correlation).code(code);
  return frame;
}

FrameWriter& FrameWriter::text(std::string_view value) {
  value = value.substr(0, std::numeric_limits<std::int16_t>::max());
  u16(static_cast<std::uint16_t>(value.size()));
  bytes_.append(value);
  return *this;
}

FrameWriter& FrameWriter::properties(const Properties& values) {
  u32(values.size());
  for (const auto& [name, value] : values) text(name).text(value);
  return *this;
}

std::string_view FrameWriter::bytes() {
  store_be(bytes_.data(), static_cast<std::uint32_t>(bytes_.size() - 4));
  return bytes_;
}

char* write_confirm_head(char* to, std::uint8_t publisher, std::size_t ids) {
  store_be(to, static_cast<std::uint32_t>(confirm_size(ids) - 4));
  store_be(to + 4, static_cast<std::uint16_t>(Key::publish_confirm));
  store_be(to + 6, std::uint16_t{1});
  store_be(to + 8, publisher);
  store_be(to + 9, static_cast<std::uint32_t>(ids));
  return to + confirm_size(0);
}

void write_deliver_head(char* to, std::uint16_t version, std::uint8_t subscription,
                        std::uint64_t committed_chunk, const ChunkHead& chunk) {
  constexpr std::uint8_t kMagicAndVersion = 0x50, kUserChunk = 0;
  const auto put = [&to](auto value) {
    store_be(to, value);
    to += sizeof value;
  };
  put(static_cast<std::uint32_t>(deliver_head_size(version) - 4 + chunk.data_bytes));
  put(static_cast<std::uint16_t>(Key::deliver));
  put(version);
  put(subscription);
  if (version == 2) put(committed_chunk);
  put(kMagicAndVersion);
  put(kUserChunk);
  put(chunk.entries);
  put(chunk.records);
  put(chunk.timestamp_ms);
  put(chunk.epoch);
  put(chunk.first_offset);
  put(chunk.crc);
  put(chunk.data_bytes);
  put(std::uint64_t{0});  // The chunk has no trailer and no filter.
}

}  // namespace warren::stream_wire
